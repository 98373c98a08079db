using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;

namespace DEngine.Testing;

/// <summary>
/// Tests the crash consistency of any component that uses an <see cref="IDisk"/>, with any test framework. It crashes a scenario before, during and after each
/// operation that modifies the disk, simulates a process crash and several kinds of power loss, and checks the recovery from each.
/// </summary>
/// <example>
/// <code>
/// using DEngine.Storage.Disk;
/// using DEngine.Testing;
/// using DEngine.Testing.Disk;
///
/// Console.WriteLine(CrashAtEveryOperation.Run(() => new OrderedFilesScenario()));
///
/// sealed class OrderedFilesScenario : CrashScenario
/// {
///     public override void Play(IDisk disk)
///     {
///         disk.Create("first").Dispose();
///         disk.SyncDirectory();
///         disk.Create("second").Dispose();
///     }
///
///     public override string Recover(SimulatedDisk disk)
///     {
///         if (disk.Exists("second") &amp;&amp; !disk.Exists("first")) throw new InvalidDataException("The first file was lost.");
///         disk.SyncDirectory();
///         return string.Join(", ", disk.List());
///     }
/// }
/// </code>
/// </example>
public static class CrashAtEveryOperation
{
    private const ulong AftermathConcern = 77;
    private const ulong RecoveryConcern = 78;

    /// <summary>
    /// Runs the scenario repeatedly, crashing it before and after each operation that modifies the disk, and during each write. The running time is
    /// proportional to the number of disk operations multiplied by the duration of one recovery.
    /// </summary>
    /// <param name="makeScenario">
    /// Creates a new scenario for each crash. It is called concurrently if <see cref="CrashOptions.Threads"/> is greater than 1.
    /// </param>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <returns>The numbers of operations, crashes and recoveries that were tested.</returns>
    /// <exception cref="ConformanceException">
    /// A recovery failed. The message identifies the crash, and the inner exception is the one that the scenario threw.
    /// </exception>
    public static CrashReport Run(Func<CrashScenario> makeScenario, CrashOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(makeScenario);
        options ??= new CrashOptions();
        options.Check();
        var recorder = new OperationRecorder();
        makeScenario().Play(new SimulatedDisk(recorder));
        CrashPoint[] points = [.. recorder.CrashPoints()];
        if (points.Length == 0) throw new ConformanceException("The scenario never modifies its disk, so there is no operation at which to crash it.");
        var counters = new Counters();
        try
        {
            Parallel.ForEach(
                points, new ParallelOptions { MaxDegreeOfParallelism = options.Threads }, point => Try(makeScenario(), point, options, counters));
        }
        catch (AggregateException failures)
        {
            // Report only the first failure. The others are usually the same failure at nearby operations.
            throw failures.InnerExceptions.OfType<ConformanceException>().FirstOrDefault() ?? failures.InnerExceptions[0];
        }

        return new CrashReport(recorder.Operations.Count, points.Length, counters.Recoveries, counters.CrashesDuringRecovery);
    }

    private static void Try(CrashScenario scenario, CrashPoint point, CrashOptions options, Counters counters)
    {
        var disk = new SimulatedDisk(new FaultAt(point.Operation.Ordinal, point.Fault));
        if (!Crashes(() => scenario.Play(disk)))
        {
            throw new ConformanceException(
                $"{point}: the scenario did not reach this operation, or it caught {nameof(SimulatedCrashException)}. A scenario must perform the same "
                + "operations on every run, and must let that exception propagate.");
        }

        disk.Faults = null;
        var random = DeterministicRandom.For((ulong)point.Operation.Ordinal, AftermathConcern + (ulong)point.Fault.Kind);
        SimulatedDisk process = disk.Copy();
        process.ProcessCrash();
        Check(scenario, process, $"{point}, process crash without power loss", options, counters);
        Check(scenario, Lose(disk, ref random, PowerLossPolicy.LoseEverything), $"{point}, power loss that discards all unsynced data", options, counters);
        Check(scenario, Lose(disk, ref random, PowerLossPolicy.KeepEverything), $"{point}, power loss that keeps all unsynced data", options, counters);
        for (int i = 1; i <= options.Shuffles; i++)
            Check(scenario, Lose(disk, ref random, PowerLossPolicy.Shuffle), $"{point}, power loss {i} that keeps some unsynced data", options, counters);
    }

    private static void Check(CrashScenario scenario, SimulatedDisk disk, string when, CrashOptions options, Counters counters)
    {
        SimulatedDisk before = disk.Copy();
        var recorder = new OperationRecorder();
        disk.Faults = recorder;
        string found = Recover(scenario, disk, when);
        disk.Faults = null;
        Interlocked.Increment(ref counters.Recoveries);
        GoOn(scenario, disk.Copy(), when);

        var random = DeterministicRandom.For((ulong)before.OperationCount, RecoveryConcern);
        if (options.FoundIsDurable)
        {
            disk.PowerLoss(ref random, PowerLossPolicy.LoseEverything);
            string again = Recover(scenario, disk, $"{when}, then recovery and a power loss that discards all unsynced data");
            if (again != found) throw new ConformanceException($"{when}: recovery returned \"{found}\", but returned \"{again}\" after another power loss.");
        }

        if (!options.CrashesDuringRecovery) return;
        foreach (CrashPoint point in recorder.CrashPoints())
        {
            if (point.Fault.Kind == DiskFaultKind.CrashBefore) continue;
            SimulatedDisk copy = before.Copy();
            copy.Faults = new FaultAt(point.Operation.Ordinal, point.Fault);
            if (!Crashes(() => scenario.Recover(copy)))
                throw new ConformanceException($"{when}, then {point}: the recovery did not reach this point, or caught {nameof(SimulatedCrashException)}.");
            copy.Faults = null;
            copy.PowerLoss(ref random, PowerLossPolicy.Shuffle);
            Recover(scenario, copy, $"{when}, then {point} of the recovery");
            Interlocked.Increment(ref counters.CrashesDuringRecovery);
        }
    }

    private static string Recover(CrashScenario scenario, SimulatedDisk disk, string when)
    {
        try
        {
            return scenario.Recover(disk);
        }
        catch (Exception error)
        {
            throw new ConformanceException($"{when}: {error.Message}", error);
        }
    }

    private static void GoOn(CrashScenario scenario, SimulatedDisk disk, string when)
    {
        try
        {
            scenario.GoOn(disk);
        }
        catch (Exception error)
        {
            throw new ConformanceException($"{when}, in GoOn after recovery: {error.Message}", error);
        }
    }

    private static bool Crashes(Action action)
    {
        try
        {
            action();
            return false;
        }
        catch (SimulatedCrashException)
        {
            return true;
        }
    }

    private static SimulatedDisk Lose(SimulatedDisk disk, ref DeterministicRandom random, PowerLossPolicy policy)
    {
        SimulatedDisk copy = disk.Copy();
        copy.PowerLoss(ref random, policy);
        return copy;
    }

    private sealed class Counters
    {
        public int Recoveries, CrashesDuringRecovery;
    }
}
