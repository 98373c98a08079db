using DEngine.Core.Archive;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Archives;

/// <summary>
/// Simulates the single archive of a run and the connection to it. A job takes effect some time after it is submitted, and its node receives the result later
/// still. While faults are injected, the archive is slow, unavailable or full for periods of a few election timeouts, and individual jobs are delayed for a
/// long time in either direction or lose their response. A merge, which is the only job that reads files and replaces them, also encounters corrupted bytes.
/// </summary>
internal sealed class SimulatedArchive
{
    private const int StateDurationTimeouts = 4;
    private const int DelayTimeoutsMax = 12;

    private readonly SimulatedWorld _world;
    private readonly RunPlan _plan;
    private readonly RandomStreams _streams;
    private readonly SortedDictionary<long, SimulatedArchiveTask> _tasks = [];
    private long _submitted;

    public SimulatedArchive(SimulatedWorld world, RunPlan plan)
    {
        (_world, _plan, _streams) = (world, plan, new RandomStreams(plan.Seed));
        Checker = new ArchiveChecker(world, plan, Files);
    }

    private enum ServiceState
    {
        Healthy,
        Slow,
        Unreachable,
        Full,
    }

    public MemoryArchive Files { get; } = new() { Copy = new MemoryArchive() };

    public ArchiveChecker Checker { get; }

    /// <summary>The maximum round-trip time of a job.</summary>
    public TimeSpan JobTimeMax => Timeout * DelayTimeoutsMax * 2;

    private TimeSpan Timeout => _plan.Node.Raft.ElectionTimeoutMin;

    private double Faults => _world.IsSettled ? 0 : _plan.Archive.Faults;

    private ServiceState CurrentState =>
        _streams.Of(Concern.Archive, 1, _world.Queue.Now.Ticks / (Timeout * StateDurationTimeouts).Ticks) is var random && random.Chance(Faults)
        ? (ServiceState)random.Between((long)ServiceState.Slow, (long)ServiceState.Full)
        : ServiceState.Healthy;

    /// <summary>Creates the archive port for a node incarnation that is starting.</summary>
    public IArchivePort Connect(SimulatedNode node, ResourceLeakChecker holdings) => new Port(this, node, holdings);

    /// <summary>Returns true if a job of the node's current incarnation has not yet returned.</summary>
    public bool HasJobOf(SimulatedNode node) => _tasks.Values.Any(task => (task.Position, task.IncarnationNumber) == (node.Position, node.IncarnationNumber));

    /// <summary>Handles a job's arrival at the archive.</summary>
    public void OnArrival(long number)
    {
        SimulatedArchiveTask task = _tasks[number];
        DeterministicRandom random = _streams.Of(Concern.Archive, 3, number);
        if (CurrentState == ServiceState.Unreachable) task.Fail("The archive is away.");
        else Do(task, ref random);
        if (random.Chance(Faults / 3)) task.Fail("The answer was lost.");
        if (QuantityOf(task.Job) is { } quantity) _world.Contents.Add(quantity);
        _world.OnMoment(_world.Nodes[task.Position], Moment.ArchiveJob);
        _world.Queue.After(DrawDelay(ref random), new SimulationEvent(EventKind.ArchiveResponds, task.Position, task.IncarnationNumber, Number: number));
    }

    /// <summary>Removes and returns a job whose result has arrived back at its node.</summary>
    public SimulatedArchiveTask Take(long number) =>
        _tasks.Remove(number, out SimulatedArchiveTask? task) ? task : throw new InvalidOperationException($"job {number} has completed twice");

    private static Quantity? QuantityOf(ArchiveJob job) => job switch
    {
        { Failure: not null } => Quantity.ArchiveFailures,
        ArchiveJob.Run => Quantity.ArchiveRuns,
        ArchiveJob.Full => Quantity.ArchiveBackups,
        ArchiveJob.Survey => Quantity.ArchiveListings,
        ArchiveJob.Merge => Quantity.ArchiveMerges,
        ArchiveJob.Prune { Marks.Count: > 0 } => Quantity.MonthlyBackups,
        _ => null,
    };

    private void Submit(ArchiveJob job, SimulatedNode node, ResourceLeakChecker holdings)
    {
        _tasks.Add(++_submitted, new SimulatedArchiveTask(job, node, holdings) { FilesAtStart = job is ArchiveJob.Survey ? [.. Files.Files] : [] });
        Checker.OnSubmitted(node, job);
        _world.OnMoment(node, Moment.ArchiveJob);
        DeterministicRandom random = _streams.Of(Concern.Archive, 2, _submitted);
        _world.Queue.After(DrawDelay(ref random), new SimulationEvent(EventKind.ArchiveWorks, Number: _submitted));
    }

    private void Do(SimulatedArchiveTask task, ref DeterministicRandom random)
    {
        DeterministicRandom misses = random;
        Files.IsFull = CurrentState == ServiceState.Full;
        Files.DeletionsMax = random.Chance(Faults) ? (int)random.Next(8) : int.MaxValue;
        if (task.Job is ArchiveJob.Survey) Files.Unlisted = [.. Files.Files.Where(file => !task.FilesAtStart.Contains(file) && misses.Chance(0.5))];
        if (task.Job is ArchiveJob.Merge && random.Chance(Faults)) Garble(random);
        try
        {
            task.Do(Files, _plan.Node.Limits);
        }
        catch (IOException rejection)
        {
            task.Fail(rejection.Message);
        }

        (Files.Unlisted, Files.OnWrite, Files.OnRead) = ([], null, null);
        if (task.Job is not ArchiveJob.Survey) Checker.OnChanged();
    }

    private void Garble(DeterministicRandom random)
    {
        _world.Contents.Add(Quantity.GarbledMerges);
        if (random.Chance(0.6)) Files.OnWrite = bytes => MemoryArchive.Garble(bytes, ref random);
        else Files.OnRead = bytes => random.Chance(0.3) ? MemoryArchive.Garble(bytes, ref random) : bytes;
    }

    private TimeSpan DrawDelay(ref DeterministicRandom random) =>
        random.Between(
            new TimeSpan(1), random.Chance(Faults / 6) ? Timeout * DelayTimeoutsMax : CurrentState == ServiceState.Slow ? Timeout * 2 : Timeout / 20);

    private sealed class Port(SimulatedArchive archive, SimulatedNode node, ResourceLeakChecker holdings) : IArchivePort
    {
        public void Submit(ArchiveJob job) => archive.Submit(job, node, holdings);

        public void Abandon(ArchiveJob.Full job) => archive._tasks.Values.First(task => task.Job == job).Fail("The backup was given up.");
    }
}
