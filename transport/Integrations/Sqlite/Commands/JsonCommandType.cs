using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Identity;

namespace DEngine.Sqlite;

/// <summary>A registered type of command.</summary>
/// <param name="name">The name that identifies the type in the log.</param>
/// <param name="contract">The JSON contract of the command.</param>
/// <param name="replyContract">The JSON contract of the reply.</param>
/// <param name="handler">Runs the command, and returns its reply.</param>
internal sealed class CommandType(
    string name, JsonTypeInfo contract, JsonTypeInfo replyContract, Func<DatabaseWriter, object, DatabaseContext, object?> handler)
{
    private readonly List<(int Version, Func<object, bool> Applies)> _requirements = [];

    /// <summary>The most common replies need no check, unless the application has its own converter for them.</summary>
    private readonly bool _isReplyAlwaysIntact = (replyContract.Type == typeof(long) || replyContract.Type == typeof(int) || replyContract.Type == typeof(bool))
        && replyContract.Converter.GetType().Assembly == typeof(JsonSerializer).Assembly;

    public bool Shrinks { get; set; }

    public bool HasRequirements => _requirements.Count > 0;

    private JsonRules CommandRules => field ??= MessageTolerance.RulesFor(contract) with { RejectsLocalTimes = true };

    private JsonRules ReplyRules => field ??= MessageTolerance.RulesFor(replyContract);

    public void RequireVersion(int version, Func<object, bool> applies) => _requirements.Add((version, applies));

    public int VersionOf(object command)
    {
        int required = 0;
        foreach ((int version, Func<object, bool> applies) in _requirements)
        {
            if (version > required && applies(command)) required = version;
        }

        return required;
    }

    /// <exception cref="NotSupportedException">The command would not arrive intact. The message names the member.</exception>
    public byte[] Write(object command)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(command, contract);
        RoundTrip.Verify(command, json, contract, "command", CommandRules);
        return CommandFormat.Write(name, json);
    }

    public object Read(ReadOnlySpan<byte> json) => JsonSerializer.Deserialize(json, contract) ?? throw new JsonException($"The command {name} is null.");

    public object? ReadReply(ReadOnlySpan<byte> json) => ReplyReader.Read(json, replyContract);

    /// <summary>Runs the handler, and returns its reply as JSON.</summary>
    /// <param name="database">The writer for the handler's SQL.</param>
    /// <param name="command">The command.</param>
    /// <param name="context">The handler's context.</param>
    /// <param name="level">The feature level of the log entry. An entry below level 0.8 is applied even if its reply loses a value.</param>
    /// <exception cref="NotSupportedException">The reply would not arrive intact. The message names the member.</exception>
    public byte[] Run(DatabaseWriter database, object command, DatabaseContext context, FeatureLevel level)
    {
        object? reply = handler(database, command, context);
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(reply, replyContract);
        if (!RuleSet.Of(level).VerifiesReplies || _isReplyAlwaysIntact) return json;

        // The comparison enumerates a lazy sequence again, which must not run its SQL a second time.
        database.End();
        try
        {
            RoundTrip.Verify(reply, json, replyContract, "reply", ReplyRules);
        }
        catch (NotSupportedException) when (database.WasUsedAfterEnd)
        {
            // Such a sequence cannot be compared, so only the sender checks it.
        }

        return json;
    }
}
