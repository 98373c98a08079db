using DEngine.Protocol.Identity;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Identity;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The data directory as a whole: which one it is, and what becomes of it.</summary>
internal sealed partial class SimulatedNode
{
    private const string Cluster = "simulated";

    private DirectoryTruth _truth;
    private readonly Dictionary<NodeIdentity, long> _left = [];
    private DirectoryImage? _image;
    private DurableShadow? _misplaced;
    private int _drawn;
    private bool _hasRun;

    /// <summary>What is true of the directory on its disk.</summary>
    public DirectoryTruth Truth => _truth;

    /// <summary>The directory on its disk.</summary>
    public NodeIdentity Identity => _truth.Identity;

    /// <summary>Its disk is not the one with which the run began.</summary>
    public bool WasWiped => _truth.WasWiped;

    /// <summary>When its disk was wiped last; never: long before the run.</summary>
    public TimeSpan EmptySince { get; set; } = TimeSpan.MinValue / 2;

    /// <summary>Something that was synced has been damaged.</summary>
    public bool IsRotten => _truth.IsRotten;

    /// <summary>It has found damage in its log and does not start any more: its work is for others to do.</summary>
    public bool IsBroken
    {
        get => _truth.IsBroken;
        set => _truth = _truth with { IsBroken = value };
    }

    /// <summary>The directory on its disk is its own, of this cluster, and no older image: the one that the others may count.</summary>
    public bool HasOwnDirectory => _truth is { IsOlderImage: false } && _truth.Owner == Position && !IsEstranged;

    /// <summary>Its directory belongs to another cluster of the same name: what it holds is nothing to judge this one by.</summary>
    public bool IsEstranged => _truth.Home != _world;

    /// <summary>The directory on its disk has been another one, or an older image, at some time.</summary>
    public bool HasChangedDirectory => _left.Count > 0;

    /// <summary>An operator has given up the log in its directory, so it may be abandoned.</summary>
    public bool IsGivenUp => _truth.IsGivenUp;

    /// <summary>When its directory was copied last; null: never.</summary>
    public DirectoryImage? Image => _image;

    /// <summary>Names the present run of its machine.</summary>
    public long BootId => _machineRuns;

    /// <summary>The cluster by whose log the node is judged.</summary>
    public SimulatedWorld Home => _truth.Home;

    /// <summary>The process ends; when it starts again, it is on an empty disk.</summary>
    public void Wipe()
    {
        Crash(Unsynced.Lost);
        BecomeEmpty();
    }

    /// <summary>An operator has given up its log.</summary>
    public void OnGivenUp() => _truth = _truth with { IsGivenUp = true };

    /// <summary>Keeps an image of the directory.</summary>
    public void TakeImage() => _image = Copy();

    /// <summary>A copy of the directory as it is now.</summary>
    public DirectoryImage Copy() => new(Disk.Copy(), Disk.OperationCount, _misplaced ?? Durable.Copy(), _truth)
    {
        HitPages = [.. _hitPages],
        MachineDisk = Durability?.Disk.Copy(),
    };

    /// <summary>The image that was taken of the directory is there again, if one was. The process is down.</summary>
    /// <param name="isPartial">All but the file that says which directory it is, in which life.</param>
    public bool RollBack(bool isPartial)
    {
        if (_image is not { } image) return false;
        if (isPartial && image.Truth.Identity == Identity && image.Disk.Exists(DirectoryIdentity.FileName) && Disk.Exists(DirectoryIdentity.FileName))
        {
            // No other node can tell: it is in the life that they know.
            byte[] identity = Disk.Peek(DirectoryIdentity.FileName);
            Put(image with { Truth = image.Truth with { IsOlderImage = true, Past = _truth.Past } });
            Disk.Poke(DirectoryIdentity.FileName, 0, identity);
            return true;
        }

        long last = image.Truth.Identity == Identity ? Disk.OperationCount : _left.GetValueOrDefault(image.Truth.Identity);
        Put(image with { Truth = image.Truth with { IsOlderImage = image.Truth.IsOlderImage || image.Operations != last } });
        return true;
    }

    /// <summary>Another directory is on the disk. If no node has ever started on it, any node may use it. The process is down.</summary>
    public void Put(DirectoryImage directory)
    {
        if (IsOwnerless(directory.Truth.Owner, directory.Disk))
        {
            BecomeEmpty();
            return;
        }

        _left[Identity] = Disk.OperationCount;
        Disk.Become(directory.Disk);
        Durability?.Disk = directory.MachineDisk?.Copy() ?? new();
        Faults.Sectors.Clear();
        _truth = directory.Truth;
        _hitPages.UnionWith(directory.HitPages);
        _misplaced = _truth.Owner == Position ? null : directory.Shadow;

        // The log may have been in use in another run of the machine.
        _hasLostPower = _mayLackUnsynced = _plan.Disk.Flush is not null;
        _logBytesAtStop = null;
    }

    /// <summary>A directory that was another node's, and in which nothing says so: any node may use it.</summary>
    private bool IsOwnerless(int owner, SimulatedDisk disk) => owner != Position && !disk.Shown().Any(DirectoryIdentity.IsNameOf);

    private void BecomeEmpty()
    {
        BecomeNew(_world);
        Disk.Erase();
        Durability?.Disk = new();
        Faults.Sectors.Clear();
        _truth = _truth with { IsRotten = false, Harm = default };
    }

    /// <summary>There is no log, so the next start draws a new identity (Z8).</summary>
    private void BecomeNew(SimulatedWorld home)
    {
        _left[Identity] = Disk.OperationCount;
        _misplaced = null;
        _truth = new DirectoryTruth
        {
            Owner = Position,
            Identity = _world.IdentityOf(Position, ++_drawn),
            Home = home,
            WasWiped = true,
            IsRotten = _truth.IsRotten,
            Harm = _truth.Harm,
        };
        _hasLostPower = _mayLackUnsynced = false;
        _machineNote.Remove();
        _logBytesAtStop = null;
    }

    private DirectoryLife BeginLife(SimulatedDisk disk)
    {
        uint nonce = _world.NonceOf(Position, _hasRun ? Life : 0);
        return DirectoryIdentity.Begin(disk, new DirectoryOwner(Cluster, Id), WriteAheadLog.IsIn(disk), () => _truth.Identity.Value, nonce);
    }

    /// <summary>Begins a life of the directory, which is the node's own or is refused, untouched (Z8).</summary>
    /// <exception cref="WrongDirectoryException">It is another node's, as it should be.</exception>
    private DirectoryLife BeginOwnLife()
    {
        // A loss of power may have taken back the first names that its owner had made there: it is no node's then.
        if (IsOwnerless(_truth.Owner, Disk)) BecomeEmpty();
        if (_truth.Owner == Position) return BeginLife(Disk);
        using SimulatedDisk before = Disk.Copy();
        try
        {
            BeginLife(Disk);
        }
        catch (WrongDirectoryException)
        {
            bool isSame = Disk.Shown().SequenceEqual(before.Shown()) && Disk.Shown().All(file => Disk.Peek(file).AsSpan().SequenceEqual(before.Peek(file)));
            if (!isSame) throw new ViolationException($"IDN {Id} refuses the directory of n{_truth.Owner + 1}, and has changed it");
            throw;
        }

        throw new ViolationException($"IDN {Id} starts on the directory of n{_truth.Owner + 1}");
    }
}
