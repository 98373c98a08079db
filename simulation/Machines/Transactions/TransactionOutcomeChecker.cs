using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Locks;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Threads;

namespace DEngine.Simulation.Machines.Transactions;

/// <summary>
/// Compares what callers are told with the commands that the <see cref="SerialModel"/> has accepted. Whatever is reported as done was applied between its
/// start and that report, so the serial order respects real time. After an accepted loss there is no single order, and only the model checks each branch.
/// </summary>
/// <param name="committed">Returns the accepted commands in order, or null once committed entries have been lost.</param>
/// <param name="lateResults">Null unless the database has a thread. If it has, each skip replaces the list of commands.</param>
internal sealed class TransactionOutcomeChecker(Func<IReadOnlyList<Applied<IStateMachine, byte[], byte[]>>?> committed, LateResultChecker? lateResults = null)
{
    private readonly Dictionary<uint, long> _appliedAt = [];
    private readonly Dictionary<uint, string> _failed = [];
    private readonly List<uint> _done = [];
    private IReadOnlyList<Applied<IStateMachine, byte[], byte[]>>? _commands;
    private int _seen;

    public void OnDone(uint id)
    {
        if (!Update()) return;
        CheckApplied(id);
        _done.Add(id);
        lateResults?.OnSeen(_appliedAt.GetValueOrDefault(id));
    }

    /// <summary>Records that a caller was told that its transaction or write has had no effect, and never will.</summary>
    public void OnNotDone(uint id, string outcome)
    {
        _failed.Add(id, outcome);
        if (Update()) CheckNotBoth(id);
    }

    /// <summary>Returns the newest command of another process, which a transaction that begins now must see even if it never commits.</summary>
    public ApplyContext? FindNewestFromOthers(LockOwner owner) =>
        committed()?.LastOrDefault(applied => CommitCommand.FindRequest(applied.Command)?.Sender != owner)?.Context;

    /// <summary>Checks the commands that were applied since the last call. Returns false if there is no single order.</summary>
    public bool Update()
    {
        if (committed() is not { } commands) return false;
        bool isReplaced = !ReferenceEquals(commands, _commands);
        if (isReplaced) _appliedAt.Clear();
        (_commands, _seen) = (commands, isReplaced ? 0 : _seen);
        for (; _seen < commands.Count; _seen++)
        {
            Applied<IStateMachine, byte[], byte[]> applied = commands[_seen];
            int kept = CommitCommand.FindRequest(applied.Command) is null ? 1 : BitConverter.ToUInt16(applied.Reply);
            foreach (RowScript script in RowScript.In(applied.Command).Take(kept))
            {
                _appliedAt[script.Id] = applied.Context.Index;
                CheckNotBoth(script.Id);
            }
        }

        if (isReplaced) _done.ForEach(CheckApplied);
        return true;
    }

    private void CheckApplied(uint id)
    {
        if (!_appliedAt.ContainsKey(id) && lateResults?.Discarded.Any(command => Array.Exists(RowScript.In(command), script => script.Id == id)) != true)
            throw new ViolationException($"TXN transaction or write {id} is reported as done, but was not applied");
    }

    private void CheckNotBoth(uint id)
    {
        if (_failed.TryGetValue(id, out string? outcome) && _appliedAt.TryGetValue(id, out long index))
            throw new ViolationException($"TXN transaction or write {id} is reported as not done ({outcome}), but entry {index} applies it");
    }
}
