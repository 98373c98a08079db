using System.CommandLine;
using System.Text.Json;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class SwapCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<string> _key = new("KEY") { Description = "The key" };
    private readonly Argument<string[]> _values = new("OLD NEW")
    {
        Description = "The expected current value and the new value; with --absent, only the new value",
        Arity = new ArgumentArity(1, 2),
    };

    private readonly Option<bool> _absent = new("--absent") { Description = "Write only if the key does not exist yet" };

    protected override Command Define()
    {
        Command command = new("cas", "Compare and swap: write NEW if the value is OLD; exit code 1 if it is not") { _key, _values, _absent };
        command.Validators.Add(result =>
        {
            int wanted = result.GetValue(_absent) ? 1 : 2;
            if ((result.GetValue(_values)?.Length ?? wanted) != wanted)
                result.AddError("cas: specify KEY OLD NEW, or KEY NEW --absent");
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string[] values = parsed.GetRequiredValue(_values);
        SwapRequest request = new(parsed.GetRequiredValue(_key), parsed.GetValue(_absent) ? null : values[0], values[^1]);
        return cluster.PostAsync("/cas", JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.SwapRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        ConditionalResponseBody response = JsonSerializer.Deserialize(body, ApiJson.Default.ConditionalResponseBody)!;
        if (!response.Succeeded)
            return Terminal.Fail(ExitCode.No,
                $"not swapped: {(parsed.GetValue(_absent) ? "the key exists" : "the key is missing or has another value")} (revision {response.Revision})");
        Terminal.Out.WriteLine($"swapped, revision {response.Revision}");
        return ExitCode.Done;
    }

    protected override int ExitCodeOf(byte[] body) => ExitCodeOfCondition(body);

    public static int ExitCodeOfCondition(byte[] body) =>
        JsonSerializer.Deserialize(body, ApiJson.Default.ConditionalResponseBody)!.Succeeded ? ExitCode.Done : ExitCode.No;
}
