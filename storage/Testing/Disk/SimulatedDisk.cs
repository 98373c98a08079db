using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Testing.Disk;

/// <summary>
/// An in-memory <see cref="IDisk"/> with a volatile cache, for tests and simulation. In a simulated power loss, unsynced writes can be lost, torn or reordered
/// in any combination. The disk is deterministic, is not thread-safe, and outlives the simulated processes that use it.
/// </summary>
/// <remarks>
/// It is stricter than most real disks: syncing a file does not make its name durable, and of two writes to the same sector, the later one can survive without
/// the earlier one.
/// </remarks>
/// <param name="faults">The fault injector to call before every operation, or null to inject no faults.</param>
public sealed class SimulatedDisk(IDiskFaults? faults = null) : IDisk
{
    /// <summary>The open files of the current process, with one item for each handle.</summary>
    private readonly List<SimulatedInode> _open = [];

    /// <summary>The files that were deleted or replaced, but are still open. As on Linux, their space is freed only when the last handle is closed.</summary>
    private readonly List<SimulatedInode> _unlinked = [];
    private SimulatedDirectory _directory = new();
    private bool _dead;

    /// <summary>Gets or sets the fault injector that is called before every operation. If it is null, no faults are injected.</summary>
    public IDiskFaults? Faults { get; set; } = faults;

    /// <summary>
    /// Gets or sets the capacity in bytes, which limits the total length of all files. A write that would exceed it fails without writing anything. The default
    /// is <see cref="long.MaxValue"/>.
    /// </summary>
    public long CapacityBytes { get; set; } = long.MaxValue;

    /// <summary>Gets the number of operations that have been requested since the disk was created, across all crashes.</summary>
    public long OperationCount { get; private set; }

    /// <summary>Gets the number of simulated processes that have ended on this disk, for example in a crash or a power loss.</summary>
    public long Life { get; private set; }

    /// <summary>The number of handles that the current process has not closed.</summary>
    internal int OpenFiles => _open.Count;

    /// <summary>The name of a file that the current process has deleted or replaced but still has open, or null if there is none.</summary>
    internal string? DeletedAndOpen => _unlinked.Count > 0 ? _unlinked[0].Name : null;

    /// <summary>
    /// Gets a value that indicates whether any file has unsynced changes that a power loss could discard. Unsynced directory operations are not counted.
    /// </summary>
    public bool HasUnsynced
    {
        get
        {
            foreach (SimulatedInode inode in _directory.Shown.Values)
            {
                if (inode.HasUnsynced) return true;
            }
            return false;
        }
    }

    /// <inheritdoc />
    public long FreeBytes
    {
        get
        {
            if (CapacityBytes == long.MaxValue) return long.MaxValue;
            return Math.Max(0, CapacityBytes - UsedBytes);
        }
    }

    /// <summary>Gets the total length of all files, in bytes. A deleted file is counted until it is closed.</summary>
    public long UsedBytes
    {
        get
        {
            long used = 0;
            foreach (SimulatedInode inode in _directory.Shown.Values) used += inode.Length;
            foreach (SimulatedInode inode in _unlinked) used += inode.Length;
            return used;
        }
    }

    /// <inheritdoc />
    public IDiskFile Create(string name)
    {
        DiskName.Check(name);
        DiskFault fault = Begin(DiskOperationKind.Create, name);
        if (_directory.Shown.ContainsKey(name)) throw new IOException($"The file {name} already exists.");
        var inode = new SimulatedInode(name);
        _directory.Create(name, inode);
        End(fault, DiskOperationKind.Create, name);
        _open.Add(inode);
        return new SimulatedFile(this, inode, Life);
    }

    /// <inheritdoc />
    public IDiskFile Open(string name)
    {
        DiskFault fault = Begin(DiskOperationKind.Open, name);
        SimulatedInode inode = Find(name);
        End(fault, DiskOperationKind.Open, name);
        _open.Add(inode);
        return new SimulatedFile(this, inode, Life);
    }

    /// <inheritdoc />
    public bool Exists(string name)
    {
        CheckAlive();
        return _directory.Shown.ContainsKey(name);
    }

    /// <inheritdoc />
    public void Rename(string oldName, string newName)
    {
        DiskName.Check(newName);
        DiskFault fault = Begin(DiskOperationKind.Rename, oldName);
        Find(oldName);
        if (newName != oldName) OnUnlinking(newName);
        _directory.Rename(oldName, newName);
        End(fault, DiskOperationKind.Rename, oldName);
    }

    /// <inheritdoc />
    public void Delete(string name)
    {
        DiskFault fault = Begin(DiskOperationKind.Delete, name);
        OnUnlinking(name);
        if (_directory.Shown.ContainsKey(name)) _directory.Delete(name);
        End(fault, DiskOperationKind.Delete, name);
    }

    /// <inheritdoc />
    public IReadOnlyList<string> List()
    {
        DiskFault fault = Begin(DiskOperationKind.List, "");
        var names = new List<string>(_directory.Shown.Keys);
        End(fault, DiskOperationKind.List, "");
        return names;
    }

    /// <inheritdoc />
    public void SyncDirectory()
    {
        DiskFault fault = Ask(DiskOperationKind.SyncDirectory, "", 0, 0);
        if (fault.Kind == DiskFaultKind.IoError) _directory.LosePending();
        ThrowIfBefore(fault, DiskOperationKind.SyncDirectory, "");
        _directory.Sync();
        End(fault, DiskOperationKind.SyncDirectory, "");
    }

    /// <summary>
    /// Simulates a process crash without a power loss. All written data remains, whether or not it was synced, and open files become invalid.
    /// </summary>
    public void ProcessCrash()
    {
        Life++;
        _open.Clear();
        _unlinked.Clear();
        _dead = false;
    }

    /// <summary>
    /// Simulates the operating system evicting its page cache, without a reboot: data that a failed sync did not write is lost. File names are not affected.
    /// </summary>
    public void DropUnwritten()
    {
        foreach (SimulatedInode inode in _directory.Inodes()) inode.DropUnwritten();
    }

    /// <summary>
    /// Simulates a power loss, in which <paramref name="policy"/> and <paramref name="random"/> determine which unsynced changes survive. Open files become
    /// invalid.
    /// </summary>
    public void PowerLoss(ref DeterministicRandom random, PowerLossPolicy policy)
    {
        List<SimulatedInode> inodes = _directory.Inodes();
        _directory.PowerLoss(ref random, policy);
        foreach (SimulatedInode inode in inodes) inode.PowerLoss(ref random, policy);
        ProcessCrash();
    }

    /// <summary>Simulates bit rot by flipping one bit of a file, both on the disk and in the cache.</summary>
    /// <param name="file">The file name.</param>
    /// <param name="offset">The offset of the byte, which must be within the file.</param>
    /// <param name="bit">The bit to flip, from 0 to 7.</param>
    public void FlipBit(string file, long offset, int bit)
    {
        SimulatedInode inode = Find(file);
        bool lies = offset >= 0 && offset < inode.Length && bit is >= 0 and < 8;
        Invariant.Holds(lies, "a flipped bit lies within its file", offset, inode.Length);
        inode.FlipBit(offset, bit);
    }

    /// <summary>Returns the contents of a file, including unsynced writes. The call does not count as a disk operation.</summary>
    public byte[] Peek(string file)
    {
        SimulatedInode inode = Find(file);
        byte[] bytes = new byte[inode.Length];
        inode.Read(0, bytes);
        return bytes;
    }

    /// <summary>Reads part of a file without counting as a disk operation. Returns the number of bytes read, which is 0 if the file does not exist.</summary>
    internal int Peek(string file, long offset, Span<byte> bytes) =>
        _directory.Shown.TryGetValue(file, out SimulatedInode? inode) ? inode.Read(offset, bytes) : 0;

    internal long LengthOf(string file) => Find(file).Length;

    /// <summary>Returns a file for inspection, without counting as a disk operation.</summary>
    internal SimulatedInode InodeOf(string file) => Find(file);

    /// <inheritdoc cref="SimulatedDirectory.Survivors"/>
    internal List<SurvivingFile> Survivors() => _directory.Survivors();

    /// <summary>Returns the names of all files, in ordinal order. The call does not count as a disk operation.</summary>
    public IReadOnlyList<string> Shown() => [.. _directory.Shown.Keys];

    /// <summary>
    /// Overwrites bytes of a file directly, both on the disk and in the cache, to simulate a lost, stale or misdirected write. The file must have no unsynced
    /// writes.
    /// </summary>
    public void Poke(string file, long offset, ReadOnlySpan<byte> bytes)
    {
        SimulatedInode inode = Find(file);
        Invariant.Holds(!inode.HasUnsynced, "bytes are poked into files without unsynced writes only");
        inode.Write(offset, bytes);
        inode.Sync();
    }

    /// <summary>Returns the flipped bits of a file that have not been overwritten since, by byte offset.</summary>
    internal IReadOnlyDictionary<long, byte> FlipsOf(string file) => Find(file).Flips;

    /// <summary>Returns true if the last file, in name order, with the given suffix has been changed since its last sync.</summary>
    internal bool IsLastUnsynced(string suffix) =>
        _directory.Shown.Keys.LastOrDefault(name => name.EndsWith(suffix, StringComparison.Ordinal)) is { } last && Find(last).HasPending;

    /// <summary>Simulates the loss of a file that no process deleted, both from the disk and from the cache.</summary>
    internal void Lose(string file)
    {
        Find(file);
        _directory.Lose(file);
    }

    /// <summary>Truncates a file both on the disk and in the cache. The remaining content counts as synced.</summary>
    internal void Truncate(string file, long length)
    {
        SimulatedInode inode = Find(file);
        inode.SetLength(Math.Min(length, inode.Length));
        inode.Sync();
    }

    /// <summary>Creates a copy of the disk with the same synced and unsynced contents, and without a fault injector.</summary>
    public SimulatedDisk Copy() =>
        new()
        {
            _directory = _directory.Copy(),
            _dead = _dead,
            CapacityBytes = CapacityBytes,
            OperationCount = OperationCount,
            Life = Life,
        };

    /// <summary>Simulates replacing the disk with an empty one. Open files become invalid.</summary>
    public void Erase()
    {
        ProcessCrash();
        _directory = new SimulatedDirectory();
    }

    /// <summary>Replaces this disk's content with the visible content of another disk, all of it synced. Open handles become invalid.</summary>
    internal void ReplaceWith(SimulatedDisk other)
    {
        _directory = other._directory.Copy();
        DeterministicRandom random = DeterministicRandom.For(0, 0);
        PowerLoss(ref random, PowerLossPolicy.KeepEverything);
    }

    /// <summary>Does nothing, because the disk outlives the simulated process.</summary>
    public void Dispose()
    {
    }

    internal int Read(SimulatedInode inode, long offset, Span<byte> buffer)
    {
        DiskFault fault = Begin(DiskOperationKind.Read, inode.Name, offset, buffer.Length);
        int count = inode.Read(offset, buffer);
        End(fault, DiskOperationKind.Read, inode.Name);
        return count;
    }

    internal void Write(SimulatedInode inode, long offset, ReadOnlySpan<byte> bytes)
    {
        DiskFault fault = BeginWrite(inode, offset, bytes);
        if (fault.Kind == DiskFaultKind.Misdirected) offset = fault.Offset;
        if (offset + bytes.Length > inode.Length && offset + bytes.Length - inode.Length > FreeBytes) throw Full(inode.Name);
        inode.Write(offset, bytes);
        End(fault, DiskOperationKind.Write, inode.Name);
    }

    internal void SetLength(SimulatedInode inode, long length)
    {
        DiskFault fault = Begin(DiskOperationKind.SetLength, inode.Name, length, 0);
        inode.SetLength(length);
        End(fault, DiskOperationKind.SetLength, inode.Name);
    }

    internal void Sync(SimulatedInode inode)
    {
        DiskFault fault = Ask(DiskOperationKind.Sync, inode.Name, 0, 0);
        if (fault.Kind == DiskFaultKind.IoError) inode.LosePending();
        ThrowIfBefore(fault, DiskOperationKind.Sync, inode.Name);
        inode.Sync();
        End(fault, DiskOperationKind.Sync, inode.Name);
    }

    internal void Close(SimulatedInode inode)
    {
        _open.Remove(inode);
        if (!_open.Contains(inode)) _unlinked.Remove(inode);
    }

    private void OnUnlinking(string name)
    {
        if (!_directory.Shown.TryGetValue(name, out SimulatedInode? inode) || !_open.Contains(inode)) return;

        // A power loss during a rename may have left the file with both names.
        if (_directory.Shown.Values.Count(named => named == inode) == 1) _unlinked.Add(inode);
    }

    private DiskFault BeginWrite(SimulatedInode inode, long offset, ReadOnlySpan<byte> bytes)
    {
        DiskFault fault = Ask(DiskOperationKind.Write, inode.Name, offset, bytes.Length);
        if (fault.Kind is DiskFaultKind.CrashDuring or DiskFaultKind.Full)
            inode.Write(offset, bytes[..Math.Min(bytes.Length, fault.KeptBytes)]);
        ThrowIfBefore(fault, DiskOperationKind.Write, inode.Name);
        return fault;
    }

    private DiskFault Begin(DiskOperationKind kind, string file, long offset = 0, int length = 0)
    {
        DiskFault fault = Ask(kind, file, offset, length);
        ThrowIfBefore(fault, kind, file);
        return fault;
    }

    private DiskFault Ask(DiskOperationKind kind, string file, long offset, int length)
    {
        CheckAlive();
        long ordinal = OperationCount++;
        return Faults is null ? default : Faults.Before(new DiskOperation(kind, ordinal, file, offset, length));
    }

    private void ThrowIfBefore(DiskFault fault, DiskOperationKind kind, string file)
    {
        switch (fault.Kind)
        {
            case DiskFaultKind.None or DiskFaultKind.CrashAfter or DiskFaultKind.Misdirected:
                return;
            case DiskFaultKind.CrashBefore or DiskFaultKind.CrashDuring:
                throw Crash(kind, file);
            case DiskFaultKind.IoError:
                throw new IOException($"{kind} of '{file}' failed: injected device error.");
            case DiskFaultKind.Full:
                throw Full(file);
            default:
                Invariant.Broken($"unknown disk fault {fault.Kind}");
                return;
        }
    }

    private void End(DiskFault fault, DiskOperationKind kind, string file)
    {
        if (fault.Kind == DiskFaultKind.CrashAfter) throw Crash(kind, file);
    }

    private SimulatedCrashException Crash(DiskOperationKind kind, string file)
    {
        _dead = true;
        return new SimulatedCrashException($"The simulated process crashed at operation {OperationCount - 1}: {kind} of '{file}'.");
    }

    private void CheckAlive()
    {
        if (_dead) throw new SimulatedCrashException("The simulated process has crashed.");
    }

    private SimulatedInode Find(string name) => _directory.Shown.TryGetValue(name, out SimulatedInode? inode)
        ? inode
        : throw new FileNotFoundException($"The file {name} does not exist.", name);

    private static DiskFullException Full(string file) => new($"No space left on the disk for '{file}'.");
}
