using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage;

namespace DEngine.Tests.Shared;

/// <summary>A log in memory whose writes a test can block or fail.</summary>
internal sealed class FaultInjectingLog(Action beforeWrite) : ILogStorage
{
    private readonly MemoryLog _log = new();

    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default) => _log.Open(onEntry, snapshot);

    public void Write(PersistBatch batch)
    {
        beforeWrite();
        _log.Write(batch);
    }

    public void Sync() => _log.Sync();

    public void Dispose() => _log.Dispose();
}
