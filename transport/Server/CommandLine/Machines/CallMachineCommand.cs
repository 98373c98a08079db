using System.CommandLine;
using System.Net;
using System.Text;
using DEngine.Server.CommandLine.KeyValue;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Machines;

/// <summary>
/// Implements <c>machine call NAME MESSAGE JSON</c>, which sends an exposed command or query to a service. Every call has an idempotency key, so a request
/// whose response is lost can be retried on any node.
/// </summary>
internal sealed class CallMachineCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private const int JsonMebibytesMax = 16;

    private readonly Argument<string> _name = MachineCommand.NameArgument();
    private readonly Argument<string> _message = new("MESSAGE") { Description = "A command or a query that the service exposes" };
    private readonly Argument<string?> _json = new("JSON")
    {
        Description = "The message body, or - to read it from standard input. Default: {}",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string?> _key = new("--idempotency-key")
    {
        Description = "Retrying the command with the same key returns the first reply and changes nothing. Default: a new key",
        HelpName = "KEY",
    };

    protected override Command Define() => new("call", "Send a command or a query to a service, and print its reply") { _name, _message, _json, _key };

    protected override async Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string path = $"/machines/{Segment(parsed, _name)}/{Segment(parsed, _message)}";
        string key = parsed.GetValue(_key) ?? Guid.NewGuid().ToString("N");
        if (key.Length == 0 || key.AsSpan().ContainsAnyExceptInRange('!', '~'))
            throw new CommandFailedException(ExitCode.UsageError,
                $"{_key.Name}: found {ScreenText.Quote(key)}, allowed: ASCII letters, digits and punctuation, without spaces");
        byte[] json = parsed.GetValue(_json) is "-"
            ? InputBytes.Read(Terminal, path: null, "the message", JsonMebibytesMax)
            : Encoding.UTF8.GetBytes(parsed.GetValue(_json) ?? "{}");

        cluster.IdempotencyKey = key;
        ClusterReply reply = await cluster.PostUntilDoneAsync(path, json, cancellationToken).ConfigureAwait(false);

        // A rejected retry does not show whether the earlier attempt took effect.
        return reply.Status == HttpStatusCode.OK || !cluster.MayHaveChanged ? reply
            : throw new UnreachableException(
                $"an attempt received no response, and its retry was rejected: {ClusterClient.ReadError(reply).Message.TrimEnd('.')}. {cluster.Outcome}");
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        Terminal.Out.WriteLine(Encoding.UTF8.GetString(body).TrimEnd());
        return ExitCode.Done;
    }

    /// <summary>Escapes an argument as a path segment. An empty name, "." and ".." are rejected, because they would lead to another route.</summary>
    private static string Segment(ParseResult parsed, Argument<string> argument) => parsed.GetRequiredValue(argument) is not ("" or "." or "..") and var name
        ? Uri.EscapeDataString(name)
        : throw new CommandFailedException(ExitCode.UsageError,
            $"{argument.Name}: found {ScreenText.Quote(parsed.GetRequiredValue(argument))}, which cannot be called over HTTP");
}
