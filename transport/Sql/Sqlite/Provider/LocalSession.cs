using DEngine.Protocol.Messages;

namespace DEngine.Sqlite;

/// <summary>The reads and writes of a connection to this process's node.</summary>
/// <remarks>
/// A query that starts while another is being read shares its snapshot, as on plain SQLite. Otherwise, the parts of a split query could disagree. A write
/// ends the sharing, so that the connection sees its own changes, or the row that caused a concurrency conflict.
/// </remarks>
internal sealed class LocalSession(DatabaseClient client) : DatabaseSession
{
    private readonly List<ReadSnapshot> _snapshots = [];
    private ReadSnapshot? _shared;

    public DatabaseClient Client => client;

    public override ReadConsistency Consistency
    {
        get => base.Consistency;
        set => (base.Consistency, _shared) = (value, null);
    }

    /// <summary>Gets or sets the limits of the remote caller that the connection serves, or null if it belongs to the application.</summary>
    public CallerLimits? Limits { get; set; }

    /// <summary>Gets or sets whether every transaction reads a snapshot, because the remote caller must not take the write lock.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>Returns a snapshot, which the caller must pass to <see cref="EndRead"/>.</summary>
    public async ValueTask<ReadSnapshot> BeginReadAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (_shared is null)
        {
            ValueTask<QueryConnection> opening = IsMigrating
                ? OpenWithRetriesAsync(blocks, cancellationToken)
                : client.OpenAsync(Consistency, blocks, cancellationToken);
            _snapshots.Add(_shared = new ReadSnapshot(await opening.ConfigureAwait(false)));
            if (Limits is not null) _shared.Connection.UseLimits(Limits);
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

    public override void Close()
    {
        ReadSnapshot[] abandoned = [.. _snapshots];
        _snapshots.Clear();
        _shared = null;
        foreach (ReadSnapshot snapshot in abandoned) snapshot.Connection.Dispose();
    }

    public override ValueTask<List<object?>[]> SendAsync(StatementList list, TimeSpan lockTimeout, bool blocks, CancellationToken cancellationToken)
    {
        EndSharing();
        return client.SendAsync(list, blocks, cancellationToken, lockTimeout);
    }

    private ValueTask<QueryConnection> OpenWithRetriesAsync(bool blocks, CancellationToken cancellationToken) => client.RetryAsync(
        () => client.OpenAsync(DEngine.Consistency.Linearizable, blocks, cancellationToken), retriesWhileHalted: true, blocks, cancellationToken);
}
