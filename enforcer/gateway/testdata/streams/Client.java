import com.anthropic.client.AnthropicClient;
import com.anthropic.client.okhttp.AnthropicOkHttpClient;
import com.anthropic.models.messages.MessageCreateParams;
import com.openai.client.OpenAIClient;
import com.openai.client.okhttp.OpenAIOkHttpClient;
import com.openai.models.chat.completions.ChatCompletionCreateParams;
import com.openai.models.responses.ResponseCreateParams;
import java.util.stream.Collectors;

/** Streams with OpenAI's and Anthropic's SDKs for Java. See the script install. */
public class Client {
  static OpenAIClient gpt;
  static AnthropicClient claude;

  public static void main(String[] args) {
    gpt = OpenAIOkHttpClient.builder().baseUrl(args[0] + "/v1").apiKey("acme").maxRetries(0).build();
    claude = AnthropicOkHttpClient.builder().baseUrl(args[0]).apiKey("acme").maxRetries(0).build();
    for (int i = 1; i < args.length; i++) {
      String[] parts = args[i].split("/");
      try {
        System.out.println(stream(parts[0], parts[1], parts[2]));
      } catch (Exception error) {
        System.out.println("ERROR " + error.toString().replace('\n', ' '));
      }
    }
    System.exit(0);
  }

  static String stream(String api, String model, String prompt) throws Exception {
    if (api.equals("chat")) {
      var request = ChatCompletionCreateParams.builder().model(model).addUserMessage(prompt).build();
      try (var chunks = gpt.chat().completions().createStreaming(request)) {
        return chunks.stream()
            .flatMap(chunk -> chunk.choices().stream())
            .flatMap(choice -> choice.delta().content().stream())
            .collect(Collectors.joining());
      }
    }
    if (api.equals("responses")) {
      var request = ResponseCreateParams.builder().model(model).input(prompt).build();
      try (var events = gpt.responses().createStreaming(request)) {
        return events.stream()
            .flatMap(event -> event.outputTextDelta().stream())
            .map(event -> event.delta())
            .collect(Collectors.joining());
      }
    }
    var request = MessageCreateParams.builder().model(model).maxTokens(99).addUserMessage(prompt).build();
    try (var events = claude.messages().createStreaming(request)) {
      return events.stream()
          .flatMap(event -> event.contentBlockDelta().stream())
          .flatMap(event -> event.delta().text().stream())
          .map(delta -> delta.text())
          .collect(Collectors.joining());
    }
  }
}
