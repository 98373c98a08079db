using DEngine.Protocol.Identity;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Oracle;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Disks;

/// <summary>A point-in-time copy of a data directory, together with what the simulator knew about it.</summary>
/// <param name="Disk">The contents of the directory.</param>
/// <param name="Operations">The number of operations that the source disk had performed by then.</param>
/// <param name="Shadow">What the directory is required to contain.</param>
/// <param name="Truth">The directory's owner and identity.</param>
internal sealed record DirectoryImage(SimulatedDisk Disk, long Operations, DurableShadow Shadow, DirectoryTruth Truth)
{
    /// <summary>The pages that had been corrupted by then. They are corrupted again wherever the image is restored.</summary>
    public IReadOnlyList<long> CorruptedPages { get; init; } = [];

    /// <summary>The files of a durable state machine, or null if there is none.</summary>
    public MachineDisk? MachineDisk { get; init; }
}

/// <summary>The ground truth about a data directory, regardless of which node runs on it and what that node believes.</summary>
internal sealed record DirectoryTruth
{
    /// <summary>The position of the node that the directory belongs to.</summary>
    public required int Owner { get; init; }

    /// <summary>The identity of the directory.</summary>
    public required NodeIdentity Identity { get; init; }

    /// <summary>The cluster whose log the directory holds. It is either this cluster, or another one of the same name that was formed separately.</summary>
    public required SimulatedWorld Home { get; init; }

    /// <summary>Whether the directory is not the one that the run began with.</summary>
    public bool WasWiped { get; init; }

    /// <summary>
    /// Whether the directory is a stale copy. Another copy has been in use since this one was taken, and this one lacks whatever that copy promised.
    /// </summary>
    public bool IsStaleCopy { get; init; }

    /// <summary>Whether any synced data has been corrupted.</summary>
    public bool IsCorrupted { get; init; }

    /// <summary>The corruption or data loss since the last completed startup.</summary>
    public PastCorruption Corruption { get; init; }

    /// <summary>Whether a startup has failed because of corruption, so that the directory is not started again.</summary>
    public bool IsBroken { get; init; }

    /// <summary>Whether an accept-loss request has named the directory's node.</summary>
    public bool IsGivenUp { get; init; }

    /// <summary>The directory's latest incarnation, or null if it has had none.</summary>
    public DirectoryIncarnation? Past { get; init; }
}
