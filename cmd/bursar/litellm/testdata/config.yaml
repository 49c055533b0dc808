# The JSON files beside this one have the form of LiteLLM 1.114's responses. Key NAME has the secret sk-NAME-0123456789abcdef.
model_list:
  - model_name: fast
    litellm_params:
      model: openai/gpt-4o-mini
      api_base: os.environ/PROVIDER_URL
      api_key: os.environ/PROVIDER_KEY
    model_info:
      access_groups: [chat]
  - model_name: gpt-4o
    litellm_params:
      model: openai/gpt-4o
      api_base: os.environ/PROVIDER_URL
      api_key: os.environ/PROVIDER_KEY
      rpm: 500
    model_info:
      access_groups: [chat]
  - model_name: rerank
    litellm_params:
      model: cohere/rerank-v3.5
litellm_settings:
  max_budget: 5000
  budget_duration: 30d
  max_end_user_budget: 1
  cache: true
general_settings:
  master_key: os.environ/LITELLM_MASTER_KEY
