using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Runtime.Tests.Disk;

/// <summary>A log that records the calls made to it and fails on demand.</summary>
internal sealed class ScriptedLog : ILogStorage
{
    private readonly Lock _gate = new();
    private readonly List<string> _calls = [];
    private readonly ManualResetEventSlim _mayContinue = new(initialState: true);

    public volatile bool IsFull;

    public volatile bool FailsSync;

    /// <summary>Set before the worker starts.</summary>
    public long Free { get; set; } = long.MaxValue;

    public long FreeBytes => Free;

    /// <summary>The result that every call to <c>Scrub</c> returns.</summary>
    public ScrubStep Scrubbed { get; init; } = ScrubStep.Nothing;

    /// <summary>The commit index of the last written batch.</summary>
    public long Committed { get; private set; }

    public IReadOnlyList<string> Calls
    {
        get
        {
            lock (_gate) return [.. _calls];
        }
    }

    public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default) => new(default, LogPosition.Origin, IsNew: true, TornBytes: 0);

    public void Hang() => _mayContinue.Reset();

    public void Continue() => _mayContinue.Set();

    public void Write(PersistBatch batch)
    {
        _mayContinue.Wait();
        if (IsFull) throw new Core.Persistence.DiskFullException("no room");
        Committed = batch.Committed;
        lock (_gate) _calls.Add($"write {batch.Ticket}");
    }

    public void Sync()
    {
        if (FailsSync) throw new IOException("the device is gone");
        lock (_gate) _calls.Add("sync");
    }

    public ScrubStep Scrub(int bytesMax) => Scrubbed;

    public void Finish()
    {
        lock (_gate) _calls.Add("stop");
    }

    public void Dispose() => _mayContinue.Dispose();
}
