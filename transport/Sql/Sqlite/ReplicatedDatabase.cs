using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Replicas;
using DEngine.RemoteSql;
using DEngine.Sqlite;

namespace DEngine;

/// <summary>
/// The base class for a replicated SQLite database. Add its migrations and command handlers in the constructor. Every node keeps the database in its data
/// directory and runs each handler, so a handler must depend only on its arguments and on the database.
/// </summary>
/// <remarks>Send commands and run queries with <see cref="ReplicatedDatabaseExtensions"/>. See docs/guides/sqlite.md.</remarks>
/// <example>
/// <code>
/// using DEngine;
///
/// var builder = Host.CreateApplicationBuilder(args);
/// builder.Services.AddDEngine("n1.toml").AddDEngineSqlite&lt;Notes&gt;("notes");
/// using var host = builder.Build();
/// await host.StartAsync();
/// Console.WriteLine(await host.Services.GetRequiredService&lt;IReplicated&lt;Notes&gt;&gt;().SendAsync(new AddNote("hello")));
/// await host.StopAsync();
///
/// sealed record AddNote(string Text) : ICommand&lt;long&gt;;
/// sealed class Notes : ReplicatedDatabase
/// {
///     public Notes()
///     {
///         AddMigration(1, "CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT NOT NULL)");
///         AddCommand&lt;AddNote, long&gt;((db, note, context) =>
///             db.ExecuteScalar&lt;long&gt;("INSERT INTO notes (text) VALUES (?1) RETURNING id", note.Text));
///     }
/// }
/// </code>
/// </example>
[SuppressMessage("Design", "CA1033", Justification = "Only the engine calls the members of a state machine, and a derived class has no reason to see them.")]
[SuppressMessage("Design", "CA1063", Justification = "Only the engine disposes of a state machine.")]
public abstract class ReplicatedDatabase
    : IDurableStateMachine, IDatabaseStateMachine, IThreadedStateMachine, IDeferredWrites, IWriteLockObserver, ISqlDatabase, IDisposable
{
    private readonly OutlineReader _outline = new();
    private volatile Tuple<int, Exception>? _failedMigration;

    /// <summary>Initializes a database that has no migrations and no commands yet.</summary>
    /// <param name="json">The options for serializing commands and replies, such as those of a source-generated context, or null to use reflection.</param>
    protected ReplicatedDatabase(JsonSerializerOptions? json = null)
    {
        Commands = new CommandTable(json);
        Runner = new CommandRunner(Commands, Files.Warnings, Files.Lock);
        Runner.MigrationFailed += (version, cause) => _failedMigration = new(version, cause);
    }

    /// <summary>
    /// Gets the size of SQLite's write-ahead log (WAL) above which the node aborts queries that keep it from being truncated. The default is 256 MiB, and the
    /// minimum is 1 MiB. Set it in the constructor.
    /// </summary>
    protected long MaxWalBytes
    {
        get => Files.Settings.MaxWalBytes;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1 << 20);
            Files.Settings.MaxWalBytes = value;
        }
    }

    /// <summary>
    /// Gets the time after which a running command is canceled and rolled back on every node. The default is <see cref="Timeout.InfiniteTimeSpan"/>. Set it
    /// in the constructor.
    /// </summary>
    protected TimeSpan CommandTimeout
    {
        get => Files.Settings.CommandTimeout;
        init
        {
            if (value != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero);
            Files.Settings.CommandTimeout = value;
        }
    }

    /// <summary>
    /// Gets the time after which a running migration is canceled and rolled back on every node. The default is <see cref="Timeout.InfiniteTimeSpan"/>. Set it
    /// in the constructor.
    /// </summary>
    protected TimeSpan MigrationTimeout
    {
        get => Files.Settings.MigrationTimeout;
        init
        {
            if (value != Timeout.InfiniteTimeSpan) ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero);
            Files.Settings.MigrationTimeout = value;
        }
    }

    long IDeferredWrites.PendingBytes => Files.Existing is { Directory.IsScratch: false } file ? file.Writer.Space.PendingBytes : 0;

    bool IDeferredWrites.WantsPublish => Files.Existing?.Writer.WantsCommit == true;

    Func<bool>? IThreadedStateMachine.IsInterrupted
    {
        get => Files.Settings.IsInterrupted;
        set => Files.Settings.IsInterrupted = value;
    }

    int IVersionedStateMachine.Version => Runner.Migrations.Version > 0 ? Runner.Migrations.Version
        : throw new InvalidOperationException($"{GetType().Name} has no schema. Call AddMigration(1, ...) in its constructor.");

    int IDurableStateMachine.FirstDurableVersion => 1;

    long IDurableStateMachine.SizeInBytes => Files.Current.Writer.SizeInBytes;

    int IDatabaseStateMachine.SchemaVersion => Files.Existing?.Writer.SchemaVersion ?? 0;

    long IDatabaseStateMachine.WalBytes => Files.Existing is { } file ? Volumes.FileBytes(file.Directory.WalPath) : 0;

    string IDatabaseStateMachine.Library => Files.Settings.Library;

    IEnumerable<(string Name, JsonTypeInfo Contract)> IDatabaseStateMachine.CommandContracts => Commands.Contracts;

    SqlEndpoint? ISqlDatabase.Endpoint => Endpoint;

    /// <inheritdoc cref="ISqlDatabase.Endpoint"/>
    internal SqlEndpoint? Endpoint { get; set; }

    internal CommandTable Commands { get; }

    internal CommandRunner Runner { get; }

    internal FileSlot Files { get; } = new();

    bool IStateMachine.CanApply(ReadOnlySpan<byte> command) => Commands.CanRead(command);

    bool IStateMachine.Shrinks(ReadOnlySpan<byte> command) => Commands.Shrinks(command);

    int IVersionedStateMachine.VersionOf(ReadOnlySpan<byte> command) => Commands.VersionOf(command);

    void IStateMachine.Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) =>
        Runner.Apply(Files.Current.Writer, context, command, reply);

    void IVersionedStateMachine.OnVersionRaised(int previousVersion, in ApplyContext context) => Runner.Migrate(Files.Current.Writer, context);

    void IStateMachine.Publish(long appliedIndex) => Files.Existing?.Writer.Commit();

    void IDurableStateMachine.Publish(long appliedIndex, in StateReceipt receipt) => Files.Current.Writer.Commit(receipt);

    byte[]? IDurableStateMachine.ReadReceipt(long number) => Files.Current.Writer.ReadReceipt(number);

    long IDurableStateMachine.Open(string directory) => Files.Open(new DatabaseDirectory(directory)).Writer.ReadNewestReceiptNumber();

    Action IDurableStateMachine.BeginSync() => Files.Current.Sync;

    void IDurableStateMachine.CheckHealth() => Files.CheckHealth();

    IStateCapture IStateMachine.Capture() => Files.Capture();

    IStateCapture IThreadedStateMachine.Capture(out long receipt)
    {
        DatabaseSnapshotWriter capture = Files.Capture();
        receipt = capture.NewestReceipt;
        return capture;
    }

    TimeSpan? IThreadedStateMachine.TimeLimitOf(bool isMigration) => Files.Settings.TimeLimitOf(isMigration);

    IStateRestore IStateMachine.BeginRestore() => new DatabaseSnapshotReader(DatabaseDirectory.CreateScratch(Files.Settings.ScratchDirectory));

    IStateRestore IDurableStateMachine.BeginRestore(string directory) => new DatabaseSnapshotReader(new DatabaseDirectory(directory));

    void IStateMachine.Restore(IStateRestore restore, long appliedIndex)
    {
        using var snapshot = (DatabaseSnapshotReader)restore;
        Files.SwitchTo(snapshot.TakeDirectory());
    }

    Exception? IDatabaseStateMachine.FindMigrationFailure(int version) => _failedMigration is var (failed, cause) && failed == version ? cause : null;

    LockStatus IDatabaseStateMachine.DescribeLock() => Files.Lock.Describe();

    IReadOnlyList<StatementTime> IDatabaseStateMachine.DescribeStatements() => Files.Settings.Statements.Describe();

    DatabaseOutline? IDatabaseStateMachine.TryReadOutline() => _outline.TryRead(Files.Existing);

    bool IDatabaseStateMachine.TryReadResult(ReadOnlySpan<byte> reply, out ReadOnlySpan<byte> json) => Reply.TryReadResult(reply, out json);

    string IDatabaseStateMachine.DescribeRollback(ReadOnlySpan<byte> reply)
    {
        CommandRejection rejection = Reply.ReadRejection(reply)!;
        return Runner.Failures.Find(rejection.Index)?.Cause is { } cause ? $"{cause.GetType().Name}: {cause.Message}" : rejection.ToException(null).Message;
    }

    void IWriteLockObserver.OnLockPublished(LockView view) => Files.Lock.OnView(view);

    void IWriteLockObserver.OnStalled(bool isStalled) => Files.Lock.OnStalled(isStalled);

    void IWriteLockObserver.OnCommitSkipped(LockRequest commit) => Files.Lock.OnCommitSkipped(commit);

    void IDisposable.Dispose()
    {
        Files.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Adds a schema migration that consists of SQL statements. Never change a deployed migration, even if it has failed.</summary>
    /// <param name="version">
    /// The version that the migration leads to. Add the migrations in order, starting at 1. The last one determines the version of this code.
    /// </param>
    /// <param name="sql">The statements, separated by semicolons. Pass an empty string for a version that changes only handlers.</param>
    /// <param name="replaces">
    /// The version of a failed migration that this one corrects. This one then runs in its place, or does nothing if the replaced one has succeeded.
    /// </param>
    protected void AddMigration(int version, string sql, int? replaces = null)
    {
        ArgumentNullException.ThrowIfNull(sql);
        Runner.Migrations.Add(version, (database, _) => database.Execute(sql), replaces);
    }

    /// <summary>Adds a schema migration that runs code. It runs on every node, in one transaction, and with foreign keys checked only at its end.</summary>
    /// <param name="version">
    /// The version that the migration leads to. Add the migrations in order, starting at 1. The last one determines the version of this code.
    /// </param>
    /// <param name="migrate">Changes the schema and the rows. If it throws, the migration is rolled back.</param>
    /// <param name="replaces">
    /// The version of a failed migration that this one corrects. This one then runs in its place, or does nothing if the replaced one has succeeded.
    /// </param>
    protected void AddMigration(int version, Action<DatabaseWriter, DatabaseContext> migrate, int? replaces = null)
    {
        ArgumentNullException.ThrowIfNull(migrate);
        Runner.Migrations.Add(version, migrate, replaces);
    }

    /// <summary>Registers the handler for a command. If the handler throws, or one of its statements fails, the whole command is rolled back.</summary>
    /// <typeparam name="TCommand">The type of the command. The log identifies it by its name, or by its <see cref="MessageNameAttribute"/>.</typeparam>
    /// <typeparam name="TReply">The type of the reply, which must be smaller than 32 KiB as JSON.</typeparam>
    /// <param name="handler">Runs SQL and returns the reply.</param>
    /// <returns>A registration that can be used to configure the command, for example with the version that it requires.</returns>
    protected DatabaseCommandRegistration<TCommand> AddCommand<TCommand, TReply>(Func<DatabaseWriter, TCommand, DatabaseContext, TReply> handler)
        where TCommand : ICommand<TReply>
    {
        ArgumentNullException.ThrowIfNull(handler);
        return new DatabaseCommandRegistration<TCommand>(Commands.Add(handler));
    }
}
