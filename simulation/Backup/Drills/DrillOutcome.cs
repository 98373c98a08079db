using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Model;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Storage.Backups.Salvaging;

namespace DEngine.Simulation.Backups.Drills;

/// <summary>The state that a drill has recovered, and the tool's report. Whatever the tool has not reported as lost must match the model.</summary>
internal sealed class DrillOutcome(SimulatedWorld world, RunPlan plan, DrillStep step, StartingState state)
{
    /// <summary>The number of entries that a new root password appends to the log.</summary>
    private const int PasswordEntries = 3;

    /// <summary>The root user's password after a drill that resets it.</summary>
    public static ReadOnlySpan<byte> Password => "drill"u8;

    public DrillStep Step => step;

    public long Bump { get; init; }

    public bool HasPassword { get; init; }

    public required LostKeys Lost { get; init; }

    public required string Warning { get; init; }

    /// <summary>The last entry of the old cluster that the state contains.</summary>
    public LogPosition Last
    {
        get
        {
            LogPosition last = state.Found.Snapshot.Last;
            return last.Index > 0 && state.Found is { Members: null, Storage.Damage: "" } && state.Found.Log.Last == last
                ? last with { Index = last.Index - Bump - (HasPassword ? PasswordEntries : 0) }
                : throw new ViolationException($"BAK the directory holds no new cluster, and ends at {state.Found.Log.Last} {state.Found.Storage.Damage}");
        }
    }

    /// <summary>Checks the state. Call it at the end of the run, when the model usually has the entries that were not committed during the drill.</summary>
    public void Check()
    {
        CommittedStates branch = world.Branches.Contains(Last) ? world.Branches.Of(Last) : Replay();
        CheckKeys(branch);
        CheckMachines();
        AccessState access = state.Applier.Access.State;
        if (HasPassword && !(RootAccount.IsIn(access) && access.FindUser(AccessFields.Root)!.Password?.Verifies(Password) == true))
            throw new ViolationException("BAK the root user lacks the new password or the root role");
        if (state.Applier.SessionCount != branch.At(Last.Index).Sessions) throw new ViolationException("BAK the sessions differ from the model's");

        PublishedRoot root = state.Store.Inner.Root;
        if (Bump > 0 && branch.At(Last.Index).Store.HasHistory && root.Header.CompactRevision != root.AppliedIndex)
            throw new ViolationException($"BAK the revision is bumped to {root.AppliedIndex}, but the history begins at {root.Header.CompactRevision}");
        if (Bump == 0 && !HasPassword && Lost.HistoryFrom == 0) new QueryChecker(branch, "a restored node").CheckFullState(root);
    }

    /// <summary>Returns the key of an append or an increment. A salvage cannot know that these commands of the simulator read their key.</summary>
    private static string? KeyReadBy(Entry entry)
    {
        if (entry.Kind != EntryKind.Command || !SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope)) return null;
        ReadOnlySpan<byte> command = envelope.Command;
        _ = CallerMark.Take(ref command);
        return WorkloadCommand.TryRead(command, out WorkloadCommand read) ? StoreModel.Text(read.Key) : null;
    }

    private CommittedStates Replay()
    {
        var replayed = new CommittedStates(plan, new());
        foreach (Entry entry in world.Checker.EntriesThrough(Last)) replayed.OnCommitted(entry);
        return replayed;
    }

    private void CheckKeys(CommittedStates branch)
    {
        List<KeyValueRecord> records = [];
        state.Store.Inner.View().Scan(default, default, int.MaxValue, records);
        CommittedState expected = branch.At(Last.Index);
        Dictionary<string, KeyLoss> listed = Lost.All.ToDictionary(static pair => StoreModel.Text(pair.Key), static pair => pair.Value);
        if (Lost.CorruptedPages.Count == 0)
        {
            if (listed.Count > 0) throw new ViolationException($"BAK {listed.Count} keys are listed, although no page is corrupted");
            if (expected.FindDifference("", records) is { } difference) throw new ViolationException($"BAK at {Last}, the state has {difference}");
            return;
        }

        Dictionary<string, ModelRecord> saved = records.Select(record => CommittedState.Of(record)!).ToDictionary(static record => record.Key);
        IEnumerable<string?> unknown = Enumerable.Range(1, (int)Last.Index).Skip((int)Lost.HistoryFrom).Select(index => KeyReadBy(branch.EntryAt(index)));
        foreach (string key in saved.Keys.Union(expected.Records.Keys).Union(listed.Keys).Except(unknown).OfType<string>().Order(StringComparer.Ordinal))
        {
            (ModelRecord? found, ModelRecord? right) = (saved.GetValueOrDefault(key), expected.Records.GetValueOrDefault(key));
            bool isListed = listed.TryGetValue(key, out KeyLoss loss);

            // A key that was lost and then written again counts its versions from 1.
            bool isTrue = isListed ? found is not null == (loss == KeyLoss.MayBeOld)
                : found is null ? right is null || Lost.UnnamedVersions > 0
                : (found.Value, found.Modified, found.Lease) == (right?.Value, right?.Modified, right?.Lease);
            if (!isTrue)
            {
                throw new ViolationException($"BAK at {Last}, the salvage {(isListed ? $"lists {key} as {loss}" : $"does not list {key}")}, "
                    + $"and has {found?.ToString() ?? "nothing"} where the model has {right?.ToString() ?? "nothing"}");
            }
        }
    }

    /// <summary>Compares the state machines with their references, if those have applied the same entries and the tool has not warned about them.</summary>
    private void CheckMachines()
    {
        bool isApplied = world.States.Contains(Last) && world.Nodes.ToArray().Any(node =>
            node is { HasForeignDirectory: false, IsWitness: false } && node.Node?.AppliedIndex >= Last.Index && node.Branch == world.States);
        foreach (StateMachineChecker checker in isApplied ? world.Machine?.All ?? [] : [])
        {
            if (Warning.Contains($"\"{checker.Name}\"", StringComparison.Ordinal)) continue;
            if (((IMachineSetHolder)state.Machines).Set.Find(checker.Name) is { IsRunning: true, Code: { } code })
                checker.OnPublished(world.Nodes[step.Node].Id, Last.Index, code.Machine);
            else if (!checker.MayHalt)
                throw new ViolationException($"BAK at {Last}, the state machine \"{checker.Name}\" does not run, and the tool has not warned about it");
        }
    }
}
