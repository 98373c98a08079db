using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Snapshots.Work;

/// <summary>Records its calls, and returns the results that a test has set.</summary>
internal sealed class ScriptedSnapshotStorage : ISnapshotStorage
{
    private readonly List<string> _calls = [];
    private LogPosition _writing;

    public bool MayUseReserve { get; set; }

    /// <summary>Calls that start with this prefix fail with a full disk. If it is null, no call fails.</summary>
    public string? FullAt { get; set; }

    /// <summary>The number of bytes that are already stored when the receipt of a snapshot begins.</summary>
    public long ReceivedBefore { get; set; }

    public Func<SnapshotRestore, SnapshotCheck> Check { get; set; } = _ => SnapshotCheck.Whole;

    /// <summary>Maps the number of bytes requested to the result of the read.</summary>
    public Func<int, int> OnRead { get; set; } = length => length;

    public ScrubStep ScrubResult { get; set; }

    /// <summary>Returns and clears the recorded calls.</summary>
    public string TakeCalls()
    {
        string calls = string.Join(", ", _calls);
        _calls.Clear();
        return calls;
    }

    public SnapshotId Open() => throw new NotSupportedException("Only a start opens.");

    public SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore) => throw new NotSupportedException("Only a start loads.");

    public SnapshotId OlderThan(SnapshotId snapshot) => throw new NotSupportedException("Only a start falls back.");

    public void SetAside(SnapshotId snapshot) => throw new NotSupportedException("Only a start falls back.");

    public void Remove(SnapshotId snapshot) => RecordCall($"remove {snapshot.Last.Index}");

    public void BeginWrite(LogPosition last, FeatureLevel level = default)
    {
        _writing = last;
        RecordCall($"begin {last.Index} at {level}");
    }

    public void Write(SnapshotSection section, ReadOnlySpan<byte> piece) => RecordCall($"write {section} {piece.Length}");

    public SnapshotId FinishWrite()
    {
        RecordCall("finish");
        return new SnapshotId(_writing, 100, 7);
    }

    public void DropWrite() => RecordCall("drop");

    public int Read(SnapshotId snapshot, long offset, Span<byte> bytes)
    {
        RecordCall($"read {bytes.Length} at {offset}");
        bytes.Fill(9);
        return OnRead(bytes.Length);
    }

    public ScrubStep Scrub(int bytesMax)
    {
        RecordCall($"scrub {bytesMax}");
        return ScrubResult;
    }

    public long BeginReceive(SnapshotId snapshot)
    {
        RecordCall($"expect {snapshot.Last.Index}");
        return ReceivedBefore;
    }

    public void Receive(ReadOnlySpan<byte> bytes) => RecordCall($"receive {bytes.Length}");

    public SnapshotCheck FinishReceive(SnapshotRestore restore)
    {
        RecordCall("check");
        return Check(restore);
    }

    public void Keep(SnapshotId snapshot) => RecordCall($"keep {snapshot.Last.Index}");

    public void DropReceivedBefore(long index) => RecordCall($"drop parts before {index}");

    public void MakeRoom() => RecordCall("make room");

    public void Retain(int count) => RecordCall($"retain {count}");

    public void Dispose()
    {
    }

    private void RecordCall(string call)
    {
        _calls.Add(call);
        if (FullAt is not null && call.StartsWith(FullAt, StringComparison.Ordinal)) throw new DiskFullException("No room.");
    }
}
