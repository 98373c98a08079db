using System.Buffers;
using System.Diagnostics;
using DEngine.Protocol.Messages;

namespace DEngine.Sqlite;

/// <summary>The snapshot that a remote caller is exporting. The caller's thread reads it, and another calls <see cref="Tick"/>.</summary>
/// <param name="client">Provides the database.</param>
/// <param name="idleLimit">How long the caller may stop reading. While the snapshot is open, the node cannot truncate its write-ahead log.</param>
internal sealed class ServedExport(DatabaseClient client, TimeSpan idleLimit) : IDisposable
{
    private const int ReplyBytes = 256 << 10;

    private readonly Lock _lock = new();
    private DatabaseSnapshotWriter? _snapshot;
    private bool _hasBegun;
    private long _readAt;

    /// <returns>The next bytes, or none if the snapshot has ended.</returns>
    public byte[] ReadNext(ReadConsistency consistency, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (!_hasBegun) _snapshot = DatabaseExport.CaptureAsync(client.Database, consistency, cancellationToken).GetAwaiter().GetResult();
            _hasBegun = true;
            DatabaseSnapshotWriter snapshot = _snapshot
                ?? throw new NotReadyException("The node has ended the export, because it was not read for longer than RemoteSqlOptions.TimeLimit.");
            var reply = new ArrayBufferWriter<byte>();
            try
            {
                while (reply.WrittenCount < ReplyBytes && snapshot.WriteNext(reply)) cancellationToken.ThrowIfCancellationRequested();
            }
            catch (IOException failure)
            {
                Dispose();
                throw new NotReadyException($"The node cannot read its database: {failure.Message}");
            }

            _readAt = Stopwatch.GetTimestamp();
            return reply.WrittenSpan.ToArray();
        }
    }

    public void Tick()
    {
        if (!_lock.TryEnter()) return;
        try
        {
            if (Stopwatch.GetElapsedTime(_readAt) > idleLimit) Dispose();
        }
        finally
        {
            _lock.Exit();
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _snapshot?.Dispose();
            _snapshot = null;
        }
    }
}
