using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;
using DEngine.Protocol.Identity;

namespace DEngine.Sqlite;

/// <summary>A type of command that the application has registered.</summary>
/// <param name="name">The name that identifies the type in the log.</param>
/// <param name="contract">The JSON contract of the command.</param>
/// <param name="replyContract">The JSON contract of the reply.</param>
/// <param name="handler">Runs the command, and returns its reply.</param>
internal sealed class JsonCommandType(
    string name, JsonTypeInfo contract, JsonTypeInfo replyContract, Func<DatabaseWriter, object, DatabaseContext, object?> handler) : DatabaseCommandType(name)
{
    /// <summary>Whether the round-trip check can be skipped. It can for a long, an int or a bool, unless the application has its own converter.</summary>
    private readonly bool _isReplyAlwaysIntact = (replyContract.Type == typeof(long) || replyContract.Type == typeof(int) || replyContract.Type == typeof(bool))
        && JsonOptions.IsOfSerializer(replyContract.Converter);

    private JsonRules CommandRules => field ??= MessageTolerance.RulesFor(contract) with { RejectsLocalTimes = true };

    private JsonRules ReplyRules => field ??= MessageTolerance.RulesFor(replyContract);

    public override byte[] Write(object command)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(command, contract);
        RoundTrip.Verify(command, json, contract, "command", CommandRules);
        return CommandFormat.Write(Name, json);
    }

    public override object Read(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, contract) ?? throw new JsonException($"The command {Name} is null.");

    public override object? ReadReply(ReadOnlySpan<byte> json) => ReplyReader.Read(json, replyContract);

    /// <remarks>An entry below feature level 0.8 is applied even if its reply loses a value.</remarks>
    public override byte[] Run(DatabaseWriter database, object command, DatabaseContext context, FeatureLevel level)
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
