// This program streams with OpenAI's and Anthropic's SDKs for Go. See the script install.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/anthropics/anthropic-sdk-go"
	claudeoption "github.com/anthropics/anthropic-sdk-go/option"
	"github.com/openai/openai-go/v3"
	"github.com/openai/openai-go/v3/option"
	"github.com/openai/openai-go/v3/responses"
)

func main() {
	for _, call := range os.Args[2:] {
		parts := strings.Split(call, "/")
		text, err := stream(os.Args[1], parts[0], parts[1], parts[2])
		if err != nil {
			text = "ERROR " + strings.ReplaceAll(err.Error(), "\n", " ")
		}
		fmt.Println(text)
	}
}

func stream(url, api, model, prompt string) (text string, err error) {
	ctx := context.Background()
	gpt := openai.NewClient(option.WithBaseURL(url+"/v1"), option.WithAPIKey("acme"), option.WithMaxRetries(0))
	switch api {
	case "chat":
		messages := []openai.ChatCompletionMessageParamUnion{openai.UserMessage(prompt)}
		chunks := gpt.Chat.Completions.NewStreaming(ctx, openai.ChatCompletionNewParams{Model: model, Messages: messages})
		for chunks.Next() {
			for _, choice := range chunks.Current().Choices {
				text += choice.Delta.Content
			}
		}
		return text, chunks.Err()
	case "responses":
		input := responses.ResponseNewParamsInputUnion{OfString: openai.String(prompt)}
		events := gpt.Responses.NewStreaming(ctx, responses.ResponseNewParams{Model: model, Input: input})
		for events.Next() {
			if event := events.Current(); event.Type == "response.output_text.delta" {
				text += event.Delta
			}
		}
		return text, events.Err()
	}
	claude := anthropic.NewClient(claudeoption.WithBaseURL(url), claudeoption.WithAPIKey("acme"), claudeoption.WithMaxRetries(0))
	messages := []anthropic.MessageParam{anthropic.NewUserMessage(anthropic.NewTextBlock(prompt))}
	events := claude.Messages.NewStreaming(ctx, anthropic.MessageNewParams{Model: anthropic.Model(model), MaxTokens: 99, Messages: messages})
	for events.Next() {
		text += events.Current().Delta.Text
	}
	return text, events.Err()
}
