using System.CommandLine;
using System.Text;
using System.Text.Json;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class PutCommand(Terminal terminal) : ClusterCommand(terminal)
{
    /// <summary>No node can be configured to take more.</summary>
    private const int ValueBytesMax = 16 << 20;

    private readonly Argument<string> _key = new("KEY") { Description = "The key, 1 to 4096 bytes of UTF-8" };
    private readonly Argument<string?> _value = new("VALUE") { Description = "The value, up to 1 MiB; - for the bytes of standard input", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string?> _file = new("--file") { Description = "The value is the bytes of this file", HelpName = "FILE" };

    protected override Command Define()
    {
        Command command = new("put", "Write a key") { _key, _value, _file };
        command.Validators.Add(result =>
        {
            if (result.GetResult(_value) is { Tokens.Count: > 0 } == result.GetResult(_file) is not null)
                result.AddError("put: give KEY VALUE, KEY - for standard input, or KEY --file FILE");
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.PostAsync("/put",
            JsonSerializer.SerializeToUtf8Bytes(new WriteRequest(parsed.GetRequiredValue(_key), ValueOf(parsed)), ApiJson.Default.WriteRequest),
            cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body)
    {
        Terminal.Out.WriteLine($"written, revision {JsonSerializer.Deserialize(body, ApiJson.Default.PutAnswer)!.Revision}");
        return ExitCode.Done;
    }

    private byte[] ValueOf(ParseResult parsed)
    {
        if (parsed.GetValue(_value) is { } text and not "-")
            return Encoding.UTF8.GetBytes(text);
        try
        {
            using Stream source = parsed.GetValue(_file) is { } path ? File.OpenRead(path) : Terminal.In;
            byte[] bytes = new byte[ValueBytesMax + 1];
            int count = source.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return count <= ValueBytesMax ? bytes[..count] : throw new IOException("the value has more than 16 MiB, which no node takes");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandFailedException(ExitCode.WrongUse, e.Message);
        }
    }
}
