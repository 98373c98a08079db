using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Storage.Archive;

namespace DEngine.Archive.Replay;

/// <summary>What a log entry required one state machine to do (a step), such as applying a command, and whether an operator later skipped it.</summary>
internal readonly record struct ArchivedStep(MachineStep Step, bool IsSkipped);

/// <summary>
/// Reads one state machine's saved state and its later steps from an archive. It replays the log without any of the application's code, so the steps are those
/// that the cluster's replicas received. They exclude duplicates and rejected commands, and include their callers and versions.
/// </summary>
internal sealed class ArchivedSteps : IStoredMachine
{
    private const int BatchEntries = 1024;

    private readonly ScratchReplay _scratch;
    private readonly FoundPoint _end;
    private readonly string _name;
    private readonly Queue<MachineStep> _waiting = new();
    private readonly HashSet<long> _skipped = [];

    /// <param name="scratch">A replay that has no application code, and has not loaded anything yet.</param>
    /// <param name="full">The full backup to start from.</param>
    /// <param name="end">The point at which the steps end.</param>
    /// <param name="name">The name of the state machine.</param>
    public ArchivedSteps(ScratchReplay scratch, ArchiveFile full, FoundPoint end, string name)
    {
        (_scratch, _end, _name, FullBackupIndex) = (scratch, end, name, full.Last.Index);
        scratch.Replay.Load(full);
        scratch.Replay.ReloadMachines();
        Saved = !Record.IsUsed ? MachineImage.Initial(full.Last.Index)
            : scratch.Machines.Find(name)?.LastGoodState ?? throw new IOException($"The state of \"{name}\" cannot be read back from the temporary folder.");
    }

    public MachineImage Saved { get; }

    public long FullBackupIndex { get; }

    public long LastIndex => _end.Index;

    public long AdoptedIndex { get; private set; }

    /// <summary>What the log has recorded about the state machine so far, which may be ahead of the steps that have been returned.</summary>
    public MachineRecord Record => _scratch.Machines.Registry.RecordOf(_name);

    /// <exception cref="ArgumentException">No entry has named the state machine.</exception>
    public IEnumerable<ArchivedStep> Read()
    {
        ArchiveReplay replay = _scratch.Replay;
        while (true)
        {
            // Read ahead, because the admin request to skip a command comes later in the log. Such a request is rejected once a majority has agreed on results
            // past that command.
            TakeJournals();
            bool isAtEnd = replay.Applier.AppliedIndex == _end.Span.Last.Index;
            while (_waiting.TryPeek(out MachineStep step) && (isAtEnd || step.Index < Record.Comparison.AgreedIndex))
                yield return new ArchivedStep(_waiting.Dequeue(), _skipped.Contains(step.Index));
            if (_waiting.Count == 0 && replay.Applier.AppliedIndex >= _end.Index) break;
            replay.ApplyThrough(Math.Min(replay.Applier.AppliedIndex + BatchEntries, _end.Span.Last.Index));
        }

        if (Record.IsUsed) yield break;
        IEnumerable<string> used = _scratch.Machines.Registry.Records.Where(static named => named.Value.IsUsed).Select(static named => $"\"{named.Key}\"");
        throw new ArgumentException(
            $"The archive has no commands for a state machine named \"{_name}\". It has commands for: {string.Join(", ", used.DefaultIfEmpty("none"))}.");
    }

    /// <summary>
    /// Takes the state machine's new steps from its journal. The journals of the other state machines are emptied too, because they would grow with the
    /// archive.
    /// </summary>
    private void TakeJournals()
    {
        foreach (Replica replica in _scratch.Machines.Replicas)
        {
            foreach (MachineStep step in replica.TakeJournal().Where(_ => replica.Name == _name))
            {
                if (step.Kind == StepKind.Skip) _skipped.Add(step.Subject);
                else if (step.Index > _end.Index || step.EndsArchive) continue;
                else if (step.Kind == StepKind.Adopt) AdoptedIndex = step.Index;
                else _waiting.Enqueue(step);
            }
        }
    }
}
