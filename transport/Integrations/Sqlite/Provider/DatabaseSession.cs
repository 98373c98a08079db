using DEngine.Protocol.Messages;

namespace DEngine.Sqlite;

/// <summary>The reads and writes of one connection. Like the connection, it is not thread-safe.</summary>
/// <remarks>
/// A query that starts while another is being read shares its snapshot, as on plain SQLite. Otherwise, the parts of a split query could disagree. A write
/// ends the sharing, so that the connection sees its own changes, or the row that caused a concurrency conflict.
/// </remarks>
internal sealed class DatabaseSession(DatabaseClient client, ReadConsistency consistency)
{
    private readonly List<ReadSnapshot> _snapshots = [];
    private ReadSnapshot? _shared;

    public DatabaseClient Client => client;

    public ReadConsistency Consistency
    {
        get;
        set => (field, _shared) = (value, null);
    } = consistency;

    /// <summary>Gets or sets whether the context is migrating or seeding its database. Its queries are then linearizable, and wait for the cluster.</summary>
    public bool IsMigrating { get; set; }

    /// <summary>Returns a snapshot, which the caller must pass to <see cref="EndRead"/>.</summary>
    public async ValueTask<ReadSnapshot> BeginReadAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (_shared is null)
        {
            ValueTask<QueryConnection> opening = IsMigrating
                ? OpenWithRetriesAsync(blocks, cancellationToken)
                : client.OpenAsync(Consistency, blocks, cancellationToken);
            _snapshots.Add(_shared = new ReadSnapshot(await opening.ConfigureAwait(false)));
        }

        return _shared.Share();
    }

    /// <summary>Makes the next query read a new state. The open ones keep theirs.</summary>
    public void EndSharing()
    {
        _shared = null;
        foreach (ReadSnapshot snapshot in _snapshots) snapshot.Connection.HasCallerWritten = true;
    }

    public void EndRead(ReadSnapshot snapshot)
    {
        if (--snapshot.Readers > 0 || !_snapshots.Remove(snapshot)) return;
        if (_shared == snapshot) _shared = null;
        snapshot.Connection.Dispose();
    }

    /// <summary>Ends the queries whose results the application has abandoned. They would keep SQLite's write-ahead log from being truncated.</summary>
    public void EndAllReads()
    {
        ReadSnapshot[] abandoned = [.. _snapshots];
        _snapshots.Clear();
        _shared = null;
        foreach (ReadSnapshot snapshot in abandoned) snapshot.Connection.Dispose();
    }

    /// <inheritdoc cref="DatabaseClient.SendAsync"/>
    public ValueTask<List<object?>[]> SendAsync(StatementList list, bool blocks, CancellationToken cancellationToken, TimeSpan? lockTimeout = null)
    {
        EndSharing();
        return client.SendAsync(list, blocks, cancellationToken, lockTimeout);
    }

    private ValueTask<QueryConnection> OpenWithRetriesAsync(bool blocks, CancellationToken cancellationToken) => client.RetryAsync(
        () => client.OpenAsync(DEngine.Consistency.Linearizable, blocks, cancellationToken), retriesWhileHalted: true, blocks, cancellationToken);
}
