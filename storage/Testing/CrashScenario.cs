using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Testing;

/// <summary>
/// Defines the operations to test on an <see cref="IDisk"/>, and how to recover from a crash during them, for <see cref="CrashAtEveryOperation"/>. Each
/// instance runs until one crash, and records what must survive that crash. A scenario must be deterministic: every instance must perform the same disk
/// operations in the same order.
/// </summary>
public abstract class CrashScenario
{
    /// <summary>
    /// Runs the code under test on an empty disk, and records in this instance which writes were attempted and which became durable. A
    /// <see cref="SimulatedCrashException"/> ends the run at the operation where the process crashes, and must not be caught.
    /// </summary>
    public abstract void Play(IDisk disk);

    /// <summary>
    /// Recovers from a crash, and verifies that the state includes everything that <see cref="Play"/> made durable and nothing that it did not attempt. Throw
    /// any exception if it does not. This method is called many times with different disks, and may copy a disk to run further checks.
    /// </summary>
    /// <returns>
    /// A short description or digest of the recovered state. If <see cref="CrashOptions.FoundIsDurable"/> is true, it must be the same after another power
    /// loss.
    /// </returns>
    public abstract string Recover(SimulatedDisk disk);

    /// <summary>
    /// Runs further checks on a recovered disk, such as more writes, crashes and recoveries. To report a failure, throw any exception. This method is called
    /// once after each recovery, with a copy of the disk. The default implementation does nothing.
    /// </summary>
    public virtual void GoOn(SimulatedDisk disk)
    {
    }
}

/// <summary>Options that control how thoroughly <see cref="CrashAtEveryOperation"/> tests a scenario.</summary>
public sealed record CrashOptions
{
    /// <summary>
    /// Gets how many random power losses are simulated at each point where the scenario is crashed. Each one keeps a random part of the unsynced data, with
    /// torn and reordered writes. The minimum is 0, and the default is 4.
    /// </summary>
    /// <remarks>
    /// Three other cases are always tested: a process crash without a power loss, a power loss that discards all unsynced data, and one that keeps all of it.
    /// </remarks>
    public int Shuffles { get; init; } = 4;

    /// <summary>
    /// Gets a value that indicates whether the recovery is also crashed at each of its disk operations, and then run again. The default is true.
    /// </summary>
    public bool CrashesDuringRecovery { get; init; } = true;

    /// <summary>
    /// Gets a value that indicates whether the recovered state must survive a power loss immediately after the recovery. Use true for a component that treats
    /// recovered data as durable, such as a log. The default is true.
    /// </summary>
    public bool FoundIsDurable { get; init; } = true;

    /// <summary>Gets the number of crash points that are tested concurrently, each with its own scenario instance. The minimum and the default are 1.</summary>
    public int Threads { get; init; } = 1;

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfNegative(Shuffles);
        ArgumentOutOfRangeException.ThrowIfLessThan(Threads, 1);
    }
}

/// <summary>Summarizes a successful run of <see cref="CrashAtEveryOperation"/>.</summary>
/// <param name="Operations">The number of disk operations in one complete run of the scenario.</param>
/// <param name="CrashPoints">The number of crash points: before and after each operation that modifies the disk, and in the middle of each write.</param>
/// <param name="Recoveries">The number of recoveries from the simulated crashes.</param>
/// <param name="CrashesDuringRecovery">The number of times that a recovery was itself crashed and run again.</param>
public sealed record CrashReport(int Operations, int CrashPoints, int Recoveries, int CrashesDuringRecovery)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"{Operations} disk operations, {CrashPoints} crash points, {Recoveries} recoveries, {CrashesDuringRecovery} crashes during recovery";
}
