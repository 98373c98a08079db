using DEngine.Protocol.Identity;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Identity;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The node's data directory as a whole: its identity, and how it is wiped or replaced.</summary>
internal sealed partial class SimulatedNode
{
    private const string Cluster = "simulated";

    private DirectoryTruth _truth;
    private readonly Dictionary<NodeIdentity, long> _operationCountsOfReplacedDirectories = [];
    private DirectoryImage? _image;
    private DurableShadow? _misplaced;
    private int _generatedCount;
    private bool _hasRun;

    /// <summary>The ground truth about the data directory on the node's disk.</summary>
    public DirectoryTruth Truth => _truth;

    /// <summary>The identity of the data directory on the node's disk.</summary>
    public NodeIdentity Identity => _truth.Identity;

    /// <summary>Whether the node's disk is not the one that the run began with.</summary>
    public bool WasWiped => _truth.WasWiped;

    /// <summary>When the node's disk was last wiped, or a time long before the run if it never was.</summary>
    public TimeSpan EmptySince { get; set; } = TimeSpan.MinValue / 2;

    /// <summary>Whether any synced data has been corrupted.</summary>
    public bool IsCorrupted => _truth.IsCorrupted;

    /// <summary>Whether the node has found corruption in its log and no longer starts, so that the other nodes must do without it.</summary>
    public bool IsBroken
    {
        get => _truth.IsBroken;
        set => _truth = _truth with { IsBroken = value };
    }

    /// <summary>Whether the data directory belongs to this node and this cluster, and is not a stale copy. Only then may the other nodes count it.</summary>
    public bool HasOwnDirectory => _truth is { IsStaleCopy: false } && _truth.Owner == Position && !HasForeignDirectory;

    /// <summary>Whether the data directory belongs to another cluster of the same name, so that its contents cannot be checked against this cluster.</summary>
    public bool HasForeignDirectory => _truth.Home != _world;

    /// <summary>Whether the data directory has ever been replaced by a different directory or a stale copy.</summary>
    public bool HasChangedDirectory => _operationCountsOfReplacedDirectories.Count > 0;

    /// <summary>Whether an operator has given up the log in the node's data directory, so that the node may be abandoned.</summary>
    public bool IsGivenUp => _truth.IsGivenUp;

    /// <summary>The latest image of the node's data directory, or null if none was taken.</summary>
    public DirectoryImage? Image => _image;

    /// <summary>Identifies the current boot of the node's machine.</summary>
    public long BootId => _machineRuns;

    /// <summary>The cluster against whose log the node is checked.</summary>
    public SimulatedWorld Home => _truth.Home;

    /// <summary>Terminates the process and empties the disk.</summary>
    public void Wipe()
    {
        Crash(Unsynced.Lost);
        BecomeEmpty();
    }

    /// <summary>Records that an operator has given up the node's log.</summary>
    public void OnGivenUp() => _truth = _truth with { IsGivenUp = true };

    /// <summary>Takes an image of the data directory.</summary>
    public void TakeImage() => _image = Copy();

    /// <summary>Returns a copy of the data directory as it is now.</summary>
    public DirectoryImage Copy() => new(Disk.Copy(), Disk.OperationCount, _misplaced ?? Durable.Copy(), _truth)
    {
        CorruptedPages = [.. _corruptedPages],
        MachineDisk = Durability?.Disk.Copy(),
    };

    /// <summary>Restores the image of the data directory. Returns false if no image was taken. The process must be down.</summary>
    /// <param name="isPartial">Whether to keep the current identity file, which identifies the directory and its incarnation.</param>
    public bool RollBack(bool isPartial)
    {
        if (_image is not { } image) return false;
        if (isPartial && image.Truth.Identity == Identity && image.Disk.Exists(DirectoryIdentity.FileName) && Disk.Exists(DirectoryIdentity.FileName))
        {
            // No other node can detect this rollback, because the directory has the incarnation that they know.
            byte[] identity = Disk.Peek(DirectoryIdentity.FileName);
            Put(image with { Truth = image.Truth with { IsStaleCopy = true, Past = _truth.Past } });
            Disk.Poke(DirectoryIdentity.FileName, 0, identity);
            return true;
        }

        long last = image.Truth.Identity == Identity ? Disk.OperationCount : _operationCountsOfReplacedDirectories.GetValueOrDefault(image.Truth.Identity);
        Put(image with { Truth = image.Truth with { IsStaleCopy = image.Truth.IsStaleCopy || image.Operations != last } });
        return true;
    }

    /// <summary>
    /// Replaces the data directory on the disk. If no node has ever started on the new directory, any node may use it. The process must be down.
    /// </summary>
    public void Put(DirectoryImage directory)
    {
        if (IsOwnerless(directory.Truth.Owner, directory.Disk))
        {
            BecomeEmpty();
            return;
        }

        _operationCountsOfReplacedDirectories[Identity] = Disk.OperationCount;
        Disk.ReplaceWith(directory.Disk);
        Durability?.Disk = directory.MachineDisk?.Copy() ?? new();
        Faults.Sectors.Clear();
        _truth = directory.Truth;
        _corruptedPages.UnionWith(directory.CorruptedPages);
        _misplaced = _truth.Owner == Position ? null : directory.Shadow;

        // The log may have been in use during another boot of the machine.
        _hasLostPower = _mayLackUnsynced = _plan.Disk.Flush is not null;
        _logBytesAtStop = null;
    }

    /// <summary>Returns whether a directory came from another node but contains nothing that says so. Any node may use such a directory.</summary>
    private bool IsOwnerless(int owner, SimulatedDisk disk) => owner != Position && !disk.Shown().Any(DirectoryIdentity.IsNameOf);

    private void BecomeEmpty()
    {
        BecomeNew(_world);
        Disk.Erase();
        Durability?.Disk = new();
        Faults.Sectors.Clear();
        _truth = _truth with { IsCorrupted = false, Corruption = default };
    }

    /// <summary>Treats the directory as new. It has no log, so the next startup generates a new identity (Z8).</summary>
    private void BecomeNew(SimulatedWorld home)
    {
        _operationCountsOfReplacedDirectories[Identity] = Disk.OperationCount;
        _misplaced = null;
        _truth = new DirectoryTruth
        {
            Owner = Position,
            Identity = _world.IdentityOf(Position, ++_generatedCount),
            Home = home,
            WasWiped = true,
            IsCorrupted = _truth.IsCorrupted,
            Corruption = _truth.Corruption,
        };
        _hasLostPower = _mayLackUnsynced = false;
        _machineNote.Remove();
        _logBytesAtStop = null;
    }

    private DirectoryLife BeginIncarnation(SimulatedDisk disk)
    {
        uint nonce = _world.NonceOf(Position, _hasRun ? IncarnationNumber : 0);
        return DirectoryIdentity.Begin(disk, new DirectoryOwner(Cluster, Id), WriteAheadLog.IsIn(disk), () => _truth.Identity.Value, nonce, IsOnlyNode);
    }

    /// <summary>Begins a new incarnation of the data directory. A directory that is not the node's own must be rejected and left unchanged (Z8).</summary>
    /// <exception cref="WrongDirectoryException">The directory belongs to another node, and was correctly rejected.</exception>
    private DirectoryLife BeginOwnIncarnation()
    {
        // A power loss may have undone the first files that the owner created in the directory. The directory then belongs to no node.
        if (IsOwnerless(_truth.Owner, Disk)) BecomeEmpty();
        if (_truth.Owner == Position) return BeginIncarnation(Disk);
        using SimulatedDisk before = Disk.Copy();
        try
        {
            BeginIncarnation(Disk);
        }
        catch (WrongDirectoryException)
        {
            bool isSame = Disk.Shown().SequenceEqual(before.Shown()) && Disk.Shown().All(file => Disk.Peek(file).AsSpan().SequenceEqual(before.Peek(file)));
            if (!isSame) throw new ViolationException($"IDN {Id} rejects the directory of n{_truth.Owner + 1}, but has changed it");
            throw;
        }

        throw new ViolationException($"IDN {Id} starts on the directory of n{_truth.Owner + 1}");
    }
}
