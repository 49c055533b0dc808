model_list:
  - model_name: chat # a token of output costs a cent
    litellm_params: &chat
      model: hosted_vllm/gpt-4o
      api_base: os.environ/PROVIDER_URL
      api_key: sk-provider
      input_cost_per_token: 0
      output_cost_per_token: 0.01
      max_retries: 0
  - model_name: cheap # always fails
    litellm_params: {<<: *chat, model: hosted_vllm/down, output_cost_per_token: 0.0001}
  - model_name: listed # has the prices of LiteLLM's own map
    litellm_params: {model: openai/gpt-4o-mini, api_base: os.environ/PROVIDER_URL, api_key: sk-provider}
router_settings:
  num_retries: 0
  fallbacks: [{cheap: [chat]}]
litellm_settings:
  callbacks: bursar.litellm.callback
  telemetry: false
general_settings:
  custom_auth: auth.accept
