using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>Runs any SQL. The reply is its rows, as in "1,a;2,b".</summary>
internal sealed record Sql(string Text) : ICommand<string>;

/// <summary>A database with the given migrations, and a command that runs any SQL.</summary>
internal class AnySql : ReplicatedDatabase
{
    public AnySql(params string[] migrations)
    {
        foreach ((int index, string sql) in migrations.Index()) AddMigration(index + 1, sql);
        AddCommand<Sql, string>((db, sql, context) => string.Join(';', db.Query(sql.Text, Format)));
    }

    public static EngineServices Services(Func<ReplicatedDatabase> create) => new() { StateMachines = { ["db"] = create } };

    public static string Read(SqliteConnection connection, string sql) => string.Join(';', connection.Select(sql, Format));

    public static string Format(SqliteDataReader row) =>
        string.Join(',', Enumerable.Range(0, row.FieldCount).Select(column => Convert.ToString(row.GetValue(column), CultureInfo.InvariantCulture)));
}

/// <summary>Drives one replica without a cluster. Its commands share a transaction until <see cref="Publish"/>.</summary>
internal sealed class Replica(ReplicatedDatabase database) : IDisposable
{
    private long _index;

    public Replica(params string[] migrations)
        : this(new AnySql(migrations))
    {
    }

    public IDurableStateMachine Machine => database;

    /// <summary>The version that the cluster uses.</summary>
    public int Version { get; set; } = 1;

    /// <summary>The cluster's feature level.</summary>
    public FeatureLevel Level { get; set; } = FeatureLevel.Newest;

    /// <summary>The time of the next entries.</summary>
    public DateTimeOffset Now { get; set; } = new(2031, 2, 3, 4, 5, 6, 789, TimeSpan.Zero);

    public ReplicatedDatabase Database => database;

    public string Run(string sql) => Send(new Sql(sql));

    public SqlCommandException Reject(string sql) => Assert.Throws<SqlCommandException>(() => Run(sql));

    public TReply Send<TReply>(ICommand<TReply> command)
    {
        byte[] reply = Apply(database.Commands.Write(command));
        return Reply.ReadRejection(reply) is { } rejection
            ? throw rejection.ToException(database.Runner.Failures.Find(rejection.Index))
            : database.Commands.ReadReply<TReply>(Reply.ResultOf(reply).Span);
    }

    public byte[] Apply(byte[] command)
    {
        var reply = new ArrayBufferWriter<byte>();
        Machine.Apply(NextContext(), command, reply);
        return reply.WrittenSpan.ToArray();
    }

    public void Raise() => Machine.OnVersionRaised(Version++, NextContext());

    /// <summary>Raises the version and runs its migration. After a failure, the version stays.</summary>
    /// <returns>The reason that the migration was rolled back, or null if it has succeeded.</returns>
    public Exception? TryMigrate()
    {
        Version++;
        byte[] reply = Apply(CommandFormat.Migrate);
        if (Reply.ReadRejection(reply) is not { } rejection) return null;
        Version--;
        return database.Runner.Failures.Find(rejection.Index)!.Cause;
    }

    public void Publish() => Machine.Publish(_index);

    public List<byte[]> Snapshot()
    {
        Publish();
        using IStateCapture capture = Machine.Capture();
        List<byte[]> pieces = [];
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.ResetWrittenCount()) pieces.Add(piece.WrittenSpan.ToArray());
        return pieces;
    }

    public string Digest() => string.Join(' ', Snapshot().Select(piece => Convert.ToHexString(SHA256.HashData(piece))));

    /// <summary>Returns the problems that SQLite finds in the published tables and indexes.</summary>
    public string CheckIntegrity()
    {
        using SqliteConnection connection = Connections.Open(database.Files.Current.Directory.DatabasePath, SqliteOpenMode.ReadOnly);

        // SQLite reports a number as text if it has just passed that number to a virtual column's JSON function.
        return AnySql.Read(connection, """
            SELECT integrity_check AS problem FROM pragma_integrity_check WHERE problem <> 'ok' AND problem NOT LIKE '%fts5%' AND problem NOT LIKE 'TEXT value%'
            """);
    }

    public void RestoreFrom(Replica other, string? directory = null)
    {
        IStateRestore restore = directory is null ? Machine.BeginRestore() : Machine.BeginRestore(directory);
        foreach (byte[] piece in other.Snapshot()) restore.Read(piece);
        (_index, Version) = (other._index, other.Version);
        Machine.Restore(restore, _index);
    }

    public void Dispose() => ((IDisposable)database).Dispose();

    private ApplyContext NextContext() => new(++_index) { Level = Level, Version = Version, UtcNow = Now };
}
