using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>What is wrong with a <see cref="TroubledDisk"/> for one step.</summary>
internal enum Trouble
{
    None,
    NoRoomForNames,
    NoRoomForBytes,
    SyncFails,
    SyncFindsNoRoom,
    Crash,
}

/// <summary>A simulated disk whose trouble and room are set before each step, so that a model knows them. It counts what a step does.</summary>
internal sealed class TroubledDisk : IDisk, IDiskFaults
{
    private int _luck;

    public TroubledDisk() => Inner = new SimulatedDisk(this);

    public SimulatedDisk Inner { get; }

    public Trouble Trouble { get; private set; }

    /// <summary>Others use the device too, so this does not follow from the files.</summary>
    public long FreeBytes { get; set; } = long.MaxValue;

    /// <summary>The process must not go on.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Syncs of files in this step, less those that a model has accounted for.</summary>
    public int Syncs { get; set; }

    /// <summary>The length to which this step has cut a file.</summary>
    public long? CutTo { get; private set; }

    public bool HasDroppedCache { get; private set; }

    public bool HasUnsyncedRename { get; private set; }

    public bool HasUnsyncedDeletion { get; private set; }

    /// <param name="trouble">Of the next step.</param>
    /// <param name="luck">Operations that are spared a failure, or bytes of a refused write that are written.</param>
    public void Begin(Trouble trouble, int luck = 0) =>
        (Trouble, _luck, HasFailed, Syncs, CutTo, HasDroppedCache, HasUnsyncedRename) = (trouble, luck, false, 0, null, false, false);

    public DiskFault Before(in DiskOperation operation)
    {
        bool isSync = operation.Kind is DiskOperationKind.Sync or DiskOperationKind.SyncDirectory;
        if (operation.Kind == DiskOperationKind.Sync) Syncs++;
        if (operation.Kind == DiskOperationKind.SetLength) CutTo = operation.Offset;
        switch (Trouble)
        {
            case Trouble.NoRoomForNames when operation.Kind is DiskOperationKind.Create or DiskOperationKind.Rename:
            case Trouble.NoRoomForBytes when operation.Kind == DiskOperationKind.Write:
                return new DiskFault(DiskFaultKind.Full, _luck);
            case Trouble.SyncFails or Trouble.SyncFindsNoRoom when isSync && _luck-- == 0:
                HasFailed = true;
                return new DiskFault(Trouble == Trouble.SyncFails ? DiskFaultKind.IoError : DiskFaultKind.Full);
            case Trouble.Crash when operation.IsMutation && _luck-- == 0:
                HasFailed = true;
                return new DiskFault(DiskFaultKind.CrashAfter);
            default:
                return DiskFault.None;
        }
    }

    public IDiskFile Create(string name) => Inner.Create(name);

    public IDiskFile Open(string name) => new OpenFile(this, Inner.Open(name));

    public bool Exists(string name) => Inner.Exists(name);

    public IReadOnlyList<string> List() => Inner.List();

    public void Rename(string oldName, string newName)
    {
        Inner.Rename(oldName, newName);
        HasUnsyncedRename = true;
    }

    public void Delete(string name)
    {
        Inner.Delete(name);
        HasUnsyncedDeletion = true;
    }

    public void SyncDirectory()
    {
        Inner.SyncDirectory();
        HasUnsyncedRename = HasUnsyncedDeletion = false;
    }

    public void Dispose() => Inner.Dispose();

    private sealed class OpenFile(TroubledDisk disk, IDiskFile file) : IDiskFile
    {
        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer) => file.Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void SetLength(long length) => file.SetLength(length);

        public void DropCache() => disk.HasDroppedCache = true;

        public void Sync() => file.Sync();

        public void Dispose() => file.Dispose();
    }
}
