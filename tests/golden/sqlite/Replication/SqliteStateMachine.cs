using System.Buffers;
using System.Text.Json;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace ReplicatedSqlite;

/// <summary>
/// A state machine whose state is an SQLite database. The database is a scratch file: each start begins a new one, and the engine fills it from its snapshot
/// and its log. So it is never synced, and never backed up.
/// </summary>
/// <typeparam name="TCommand">Travels as JSON.</typeparam>
internal abstract class SqliteStateMachine<TCommand> : IVersionedStateMachine, IDisposable
    where TCommand : class
{
    private static readonly JsonSerializerOptions Json = new() { RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true };

    private readonly ScratchFiles _files;

    /// <summary>Keeps a query from opening a database that a restore is putting away.</summary>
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

    /// <summary>Runs a query on what has been published. Any thread; call it within <c>ReadAsync</c>.</summary>
    /// <exception cref="BadQueryException">The query is wrong, or too large.</exception>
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

    /// <summary>Foreign keys are off meanwhile, or a table that is rebuilt would take the rows that refer to it along. Only outside a transaction can that be set.</summary>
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

    /// <summary>All commands since the last call share one transaction, and queries see them from now on.</summary>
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

    /// <summary>Runs one command. Its SQL must give the same result on every node: no <c>random()</c>, no <c>'now'</c>, and no <c>LIMIT</c> without <c>ORDER BY</c>.</summary>
    protected abstract long Apply(TCommand command, Database database, in ApplyContext context);

    /// <summary>The first version that knows a command and all its values. The leader refuses the command until every node runs that version.</summary>
    protected abstract int VersionOf(TCommand command);

    /// <summary>Whether a command makes the database no larger, so that the cluster takes it even on a full disk.</summary>
    protected virtual bool Shrinks(TCommand command) => false;

    /// <summary>Changes the schema when the cluster's version is raised. The constructor's schema is always that of the newest version.</summary>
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
    /// A broken constraint is the same on every node, so it is an answer. Any other failure, such as a full disk, may be this node's alone: it is thrown, which
    /// halts this replica.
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
