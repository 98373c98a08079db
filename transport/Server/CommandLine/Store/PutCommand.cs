using System.CommandLine;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine.Leases;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class PutCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private const int ValueMebibytesMax = 16;

    private readonly Argument<string> _key = new("KEY") { Description = "The key, in UTF-8: 1 to 4096 bytes by default" };
    private readonly Argument<string?> _value = new("VALUE")
    {
        Description = "The value, up to 1.5 MiB by default; use - to read it from standard input",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _file = new("--file") { Description = "Read the value from this file", HelpName = "FILE" };
    private readonly Option<double?> _ttl = new("--ttl")
    {
        Description = "Delete the key after this many seconds",
        HelpName = "SECONDS",
        CustomParser = LeaseArguments.Seconds,
    };

    private readonly Option<long?> _lease = new("--lease")
    {
        Description = "Delete the key when this lease expires or is revoked",
        HelpName = "ID",
        CustomParser = LeaseArguments.Id,
    };

    protected override Command Define()
    {
        Command command = new("put", "Write a key") { _key, _value, _file, _ttl, _lease };
        command.Validators.Add(result =>
        {
            if (result.GetResult(_value) is { Tokens.Count: > 0 } == result.GetResult(_file) is not null)
                result.AddError("put: specify KEY VALUE, KEY - for standard input, or KEY --file FILE");
            if (result.GetResult(_ttl) is not null && result.GetResult(_lease) is not null)
                result.AddError("put: specify --ttl or --lease, not both");
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        WriteRequest request =
            new(parsed.GetRequiredValue(_key), ValueOf(parsed), parsed.GetValue(_ttl), parsed.GetValue(_lease) is { } lease ? $"{lease}" : null);
        return cluster.PostAsync("/put", JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.WriteRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        Terminal.Out.WriteLine($"written, revision {JsonSerializer.Deserialize(body, ApiJson.Default.PutResponseBody)!.Revision}");
        return ExitCode.Done;
    }

    private byte[] ValueOf(ParseResult parsed) => parsed.GetValue(_value) is { } text and not "-"
        ? Encoding.UTF8.GetBytes(text)
        : InputBytes.Read(Terminal, parsed.GetValue(_file), "the value", ValueMebibytesMax);
}
