using System.CommandLine;
using System.Text.Json;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class DeleteCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<string> _key = new("KEY") { Description = "The key" };
    private readonly Option<bool> _prefix = new("--prefix") { Description = "All keys that begin with KEY, in one revision" };

    protected override Command Define() =>
        new("delete", "Delete a key; exit code 1 when there was none") { Arguments = { _key }, Options = { _prefix }, Aliases = { "del" } };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string key = parsed.GetRequiredValue(_key);
        DeleteRequest request = parsed.GetValue(_prefix) ? new(Prefix: key) : new(Key: key);

        // In a script it is most likely a variable that is not set.
        if (request.Prefix is "")
        {
            throw new CommandFailedException(
                ExitCode.WrongUse, """an empty prefix would delete every key; if that is meant, give 'dengine txn' {"success":[{"delete":{"prefix":""}}]}""");
        }
        return cluster.PostAsync("/delete", JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.DeleteRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        ConditionalAnswer answer = JsonSerializer.Deserialize(body, ApiJson.Default.ConditionalAnswer)!;
        if (!answer.Succeeded)
            return Terminal.Fail(ExitCode.No, "there is no such key");
        Terminal.Out.WriteLine($"{(parsed.GetValue(_prefix) ? $"{answer.Deleted} " : "")}deleted, revision {answer.Revision}");
        return ExitCode.Done;
    }

    protected override int Judge(byte[] body) => SwapCommand.JudgeAnswer(body);
}
