using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots.Files;

/// <summary>
/// The base class of the snapshot file tests. It stores snapshots on a disk that records its operations. Each snapshot has a header of 36 bytes,
/// chunks of 100, and an end marker of 20. A portion is the number of bytes that are synced or checked at a time, and the reserve is the free
/// space that a snapshot leaves for the log.
/// </summary>
public abstract class SnapshotDirectory : IDiskFaults, IDisposable
{
    protected const int Portion = 1000;
    protected const int Reserve = 5000;

    private readonly List<DiskOperationKind> _changes = [];

    protected SnapshotDirectory()
    {
        Disk = new SimulatedDisk(this);
        Files = new SnapshotFiles(Disk) { PortionBytes = Portion, ReserveBytes = Reserve };
    }

    protected SimulatedDisk Disk { get; }

    private protected SnapshotFiles Files { get; }

    protected long BytesRead { get; set; }

    protected Func<DiskOperation, DiskFaultKind> Fault { get; set; } = _ => DiskFaultKind.None;

    public DiskFault Before(in DiskOperation operation)
    {
        if (operation.IsMutation) _changes.Add(operation.Kind);
        if (operation.Kind == DiskOperationKind.Read) BytesRead += operation.Length;
        return new DiskFault(Fault(operation));
    }

    public void Dispose()
    {
        Files.Dispose();
        Disk.Dispose();
        GC.SuppressFinalize(this);
    }

    internal static byte[] Encode(LogPosition last, IEnumerable<(SnapshotSection Section, byte[] Piece)> chunks, out SnapshotId id, bool hasEnd = true)
    {
        var encoder = new SnapshotEncoder(last);
        var bytes = new ArrayBufferWriter<byte>();
        encoder.Begin(bytes);
        foreach ((SnapshotSection section, byte[] piece) in chunks) encoder.Write(bytes, section, piece);
        if (hasEnd) encoder.End(bytes);
        id = encoder.Id;
        return bytes.WrittenSpan.ToArray();
    }

    protected static byte[] Encode(long index, int chunks, out SnapshotId id, bool hasEnd = true) =>
        Encode(At(index), Enumerable.Repeat((SnapshotSection.State, new byte[88]), chunks), out id, hasEnd);

    protected static LogPosition At(long index) => new(1, index);

    protected static string Name(long index) => SnapshotName.Of(At(index));

    private protected static SnapshotRestore Restore(IStateMachine? machine = null) =>
        new Applier(machine ?? new PieceCounter(), new SessionOptions()).BeginRestore();

    protected SnapshotId Save(long index, int chunks = 3)
    {
        Files.BeginWrite(At(index));
        for (int i = 0; i < chunks; i++) Files.Write(SnapshotSection.State, new byte[88]);
        return Files.FinishWrite();
    }

    private protected SnapshotCheck Receive(SnapshotId id, byte[] bytes)
    {
        Assert.Equal(0, Files.BeginReceive(id));
        Files.Receive(bytes);
        return Files.FinishReceive(Restore());
    }

    protected SnapshotId Receive(long index)
    {
        byte[] bytes = Encode(index, 3, out SnapshotId id);
        Assert.Equal(SnapshotCheck.Whole, Receive(id, bytes));
        return id;
    }

    protected void Put(string name, byte[] bytes)
    {
        Disk.Delete(name);
        using IDiskFile file = Disk.Create(name);
        file.Write(0, bytes);
        file.Sync();
    }

    protected void Fail(DiskOperationKind kind, DiskFaultKind fault) => Fault = operation => operation.Kind == kind ? fault : DiskFaultKind.None;

    protected void LeaveFree(long bytes) => Disk.CapacityBytes = Disk.UsedBytes + bytes;

    /// <summary>Returns the disk changes that an action makes, in order.</summary>
    protected string Changes(Action action)
    {
        _changes.Clear();
        action();
        return string.Join(' ', _changes);
    }
}
