using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// One attempt to bring a halted replica's rebuilt state up to date by executing its journal, which holds the steps (commands and other work from the
/// log) since that state. It first looks ahead for operators' decisions to skip a command or to adopt a node's state, because those change the
/// meaning of earlier steps. A new decision therefore ends the attempt. Use it only on the event loop.
/// </summary>
internal sealed class CatchUp
{
    private readonly StepJournal _journal;
    private readonly HashSet<long> _skipped;

    /// <param name="journal">The replica's journal, which keeps growing during the attempt.</param>
    /// <param name="imageIndex">The last entry that the rebuilt state contains.</param>
    /// <param name="node">This node.</param>
    /// <param name="skippedBySalvage">The entries to skip in addition to those that the journal says to skip.</param>
    /// <param name="adoptsFiles">Whether the state counts as adopted after every step of the journal.</param>
    public CatchUp(StepJournal journal, long imageIndex, NodeId node, IEnumerable<long> skippedBySalvage, bool adoptsFiles)
    {
        _journal = journal;
        _skipped = [.. skippedBySalvage];
        Position = journal.CountUpTo(imageIndex);
        Archive = new ArchivedCommands(journal.From(Position));
        foreach (MachineStep step in journal.From(Position))
        {
            if (step.Kind == StepKind.Skip && step.Subject > imageIndex) _skipped.Add(step.Subject);

            // An adoption in an archive names a node of the old cluster, and a restored node may have the same ID.
            if (step.Kind == StepKind.Adopt && step.Subject == node.Value && !Archive.Has(step.Index)) Adoption = step;
        }

        AdoptedIndex = adoptsFiles ? long.MaxValue : Adoption?.Index ?? 0;
    }

    /// <summary>The position in the journal of the next step to execute.</summary>
    public int Position { get; private set; }

    public bool HasNext => Position < _journal.Count;

    /// <summary>The next step to execute. Read it only while <see cref="HasNext"/>.</summary>
    public MachineStep Next => _journal[Position];

    /// <summary>
    /// The index of the newest executed step that another build had executed first, or 0 if there is none or an agreed hash has confirmed the result since.
    /// </summary>
    public long UnconfirmedIndex { get; set; }

    public ArchivedCommands Archive { get; }

    /// <summary>The newest step in which an operator has adopted this node's state, or null if there is none.</summary>
    public MachineStep? Adoption { get; }

    /// <summary>
    /// The index at which an operator adopted this replica's state, or 0 if none did. The replica is not compared with what a majority agreed on
    /// before that.
    /// </summary>
    public long AdoptedIndex { get; }

    public bool Skips(long index) => _skipped.Contains(index);

    public MachineStep TakeNext()
    {
        Invariant.Holds(Position >= 0, "the journal has every step that a catching-up replica needs (U8)", Position, _journal.Count);
        return _journal[Position++];
    }

    /// <summary>Records that the replica has the hash that a majority agreed on at a check.</summary>
    public void OnConfirmed(long checkIndex)
    {
        if (checkIndex > UnconfirmedIndex) UnconfirmedIndex = 0;
    }

    public void OnJournalTrimmed(int removedSteps) => Position -= removedSteps;
}
