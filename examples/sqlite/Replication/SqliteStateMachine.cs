using System.Buffers;
using System.Text.Json;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace ReplicatedSqlite;

/// <summary>
/// A state machine whose state is a SQLite database. The database is a scratch file: a new one is created at every startup, and the engine rebuilds it from the
/// snapshot and the Raft log. The file therefore needs no fsync and no backup.
/// </summary>
/// <typeparam name="TCommand">The command type, which is serialized as JSON.</typeparam>
internal abstract class SqliteStateMachine<TCommand> : IVersionedStateMachine, IDisposable
    where TCommand : class
{
    private static readonly JsonSerializerOptions Json = new() { RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true };

    private readonly ScratchFiles _files;

    /// <summary>Prevents a query from opening a database that a restore is replacing.</summary>
    private readonly Lock _replacing = new();
    private Database _database;

    protected SqliteStateMachine(ScratchFolder folder, string schema)
    {
        _files = new ScratchFiles(folder);
        try
        {
            _database = new Database(_files.NextPath());
            _database.Run(schema);
            _database.BeginServing();
        }
        catch (SqliteException failure)
        {
            throw new IOException($"No database can be made in {folder.Path}. {failure.Message}", failure);
        }
    }

    public abstract int Version { get; }

    public static byte[] Encode(TCommand command) => JsonSerializer.SerializeToUtf8Bytes(command, Json);

    /// <summary>Runs a query against the published state. Call it inside <c>ReadAsync</c>, from any thread.</summary>
    /// <exception cref="BadQueryException">The query is invalid, or exceeds a limit.</exception>
    public Rows Read(Query query, CancellationToken cancellationToken = default)
    {
        using Database.Reader reader = OpenReader();
        return query.Run(reader.Connection, cancellationToken);
    }

    public bool CanApply(ReadOnlySpan<byte> command) => Decode(command) is not null;

    public int VersionOf(ReadOnlySpan<byte> command) => Decode(command) is { } decoded ? VersionOf(decoded) : 0;

    public bool Shrinks(ReadOnlySpan<byte> command) => Decode(command) is { } decoded && Shrinks(decoded);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        Outcome outcome = Decode(command) is { } decoded ? ApplyWhole(decoded, context) : new Outcome(0, "The command cannot be read.");
        reply.Write(outcome.Encode());
    }

    /// <summary>
    /// Migrates the schema with foreign keys disabled, because rebuilding a table would otherwise also delete the rows that reference it. SQLite allows this
    /// setting to change only outside a transaction.
    /// </summary>
    public void OnVersionRaised(int previousVersion, in ApplyContext context)
    {
        _database.Commit();
        _database.Run("PRAGMA foreign_keys = OFF");
        _database.Begin();
        Migrate(_database, previousVersion, context.Version);
        if (_database.Run("SELECT count(*) FROM pragma_foreign_key_check") > 0) throw new InvalidOperationException("The migration has broken a foreign key.");
        _database.Commit();
        _database.Run("PRAGMA foreign_keys = ON");
    }

    /// <summary>Commits the transaction shared by all commands since the previous call, which makes their changes visible to queries.</summary>
    public void Publish(long appliedIndex) => _database.Commit();

    public IStateCapture Capture() => new DumpWriter(OpenReader());

    public IStateRestore BeginRestore() => new DumpReader(new Database(_files.NextPath()));

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        using var dump = (DumpReader)restore;
        Database built = dump.Finish(), old = _database;
        lock (_replacing) _database = built;
        old.Dispose();
    }

    public void Dispose()
    {
        _database.Dispose();
        _files.Dispose();
    }

    /// <summary>Applies one command. Its SQL must be deterministic: no <c>random()</c>, no <c>'now'</c>, and no <c>LIMIT</c> without <c>ORDER BY</c>.</summary>
    protected abstract long Apply(TCommand command, Database database, in ApplyContext context);

    /// <summary>
    /// Returns the first version that supports a command and all its values. The leader rejects the command until every node runs that version.
    /// </summary>
    protected abstract int VersionOf(TCommand command);

    /// <summary>Returns true if a command never makes the database larger, so that the cluster accepts it even when the disk is full.</summary>
    protected virtual bool Shrinks(TCommand command) => false;

    /// <summary>Migrates the schema during a version upgrade. The schema passed to the constructor must always be that of the newest version.</summary>
    protected virtual void Migrate(Database database, int fromVersion, int toVersion)
    {
    }

    private static TCommand? Decode(ReadOnlySpan<byte> command)
    {
        try
        {
            return JsonSerializer.Deserialize<TCommand>(command, Json);
        }
        catch (Exception failure) when (failure is JsonException or NotSupportedException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>
    /// Applies a command atomically. A constraint violation is the same on every node, so it is returned as a reply. Any other failure, such as a full disk,
    /// may affect only this node, so it is thrown, which halts this replica.
    /// </summary>
    private Outcome ApplyWhole(TCommand command, in ApplyContext context)
    {
        _database.Begin();
        _database.Run("SAVEPOINT command");
        Outcome outcome;
        try
        {
            outcome = new Outcome(Apply(command, _database, context));
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_CONSTRAINT)
        {
            _database.Run("ROLLBACK TO command");
            outcome = Outcome.OfConstraint(failure.SqliteExtendedErrorCode);
        }

        _database.Run("RELEASE command");
        return outcome;
    }

    private Database.Reader OpenReader()
    {
        lock (_replacing) return _database.OpenReader();
    }
}
