using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine.Sqlite;

/// <summary>The commands that a database has registered. It is filled by the database's constructor, and can then be used from any thread.</summary>
/// <remarks>
/// Unlike in a service's <c>MessageTable</c>, names are case-sensitive, because a stored log can contain two that differ only in case. The
/// application's converters and constructors run under the invariant culture, as they do when a command is applied.
/// </remarks>
internal sealed class CommandTable(JsonSerializerOptions? json)
{
    private readonly JsonSerializerOptions _commandJson = MessageJson.ForCommands(json), _replyJson = MessageJson.ForReplies(json);
    private readonly NamedTypes<DatabaseCommandType> _types = new(StringComparer.Ordinal);

    /// <summary>Gets the JSON contracts of the application's commands.</summary>
    public IEnumerable<(string Name, JsonTypeInfo Contract)> Contracts =>
        _types.Entries.Where(static added => added.Entry is JsonCommandType).Select(added => (added.Entry.Name, _commandJson.GetTypeInfo(added.Type)));

    public DatabaseCommandType Add<TCommand, TReply>(Func<DatabaseWriter, TCommand, DatabaseContext, TReply> handler)
    {
        string name = NamePrefix.OfMessage(typeof(TCommand));
        var type = new JsonCommandType(name, _commandJson.GetTypeInfo<TCommand>(), _replyJson.GetTypeInfo<TReply>(),
            (database, command, context) => handler(database, (TCommand)command, context));
        _types.Add(name, typeof(TCommand), type);
        return type;
    }

    /// <summary>Adds a type of command that a DEngine package defines. Its name starts with '$', which no name of the application can.</summary>
    public void AddBuiltIn<TCommand>(DatabaseCommandType type) => _types.AddVariant(type.Name, typeof(TCommand), type);

    public DatabaseCommandType? Find(string name) => _types.Find(name);

    /// <exception cref="InvalidRequestException">The command is not registered, or would lose a value in a JSON round trip.</exception>
    public byte[] Write(object command)
    {
        string name = command.GetType().Name;
        DatabaseCommandType type = _types.Find(command.GetType())
            ?? throw new InvalidRequestException($"The database has no command {name}. Register it with AddCommand in the database's constructor.");
        using var culture = new InvariantCultureScope(isWanted: true);
        try
        {
            return type.Write(command);
        }
        catch (JsonException failure)
        {
            throw new InvalidRequestException($"The command {name} cannot be written as JSON: {failure.Message}");
        }
        catch (NotSupportedException failure)
        {
            throw new InvalidRequestException(failure.Message);
        }
    }

    /// <inheritdoc cref="ReplyReader.Read"/>
    public TReply ReadReply<TReply>(ReadOnlySpan<byte> reply)
    {
        using var culture = new InvariantCultureScope(isWanted: true);
        return (TReply)ReplyReader.Read(reply, _replyJson.GetTypeInfo<TReply>())!;
    }

    public bool CanRead(ReadOnlySpan<byte> command)
    {
        using var culture = new InvariantCultureScope(isWanted: true);
        try
        {
            return CommandFormat.TryRead(command, out string name, out ReadOnlySpan<byte> body)
                && (name == CommandFormat.MigrateName
                    || (CommitCommand.FindRequest(command) is null ? Find(name)?.Read(body) : TransactionJson.Read(body)) is not null);
        }
        catch (JsonException)
        {
            return false;
        }
    }

    public bool Shrinks(ReadOnlySpan<byte> command) =>
        CommandFormat.TryRead(command, out string name, out _) && (name == CommitCommand.ShrinkingName || Find(name) is { Shrinks: true });

    public int VersionOf(ReadOnlySpan<byte> command)
    {
        if (!CommandFormat.TryRead(command, out string name, out ReadOnlySpan<byte> body) || Find(name) is not { HasRequirements: true } type) return 0;
        using var culture = new InvariantCultureScope(isWanted: true);
        return type.VersionOf(type.Read(body));
    }
}
