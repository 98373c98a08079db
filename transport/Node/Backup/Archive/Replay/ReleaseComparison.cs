using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Archive.Replay;

/// <summary>
/// Applies each archived step (what one log entry requires of the state machine) to both the current code and the previous release. Replies, timers
/// and events are compared after every step. States are compared at intervals that grow with their size, so that the work stays proportional to the
/// number of steps. A difference is then located by bisection.
/// </summary>
internal sealed class ReleaseComparison : IDisposable
{
    /// <summary>The number of state bytes per step that may be spent on comparisons. A larger state is compared after proportionally more steps.</summary>
    private const int StateBytesPerStep = 1024;

    private const int ShownBytes = 400;

    private readonly string _name;
    private readonly Func<IStateMachine> _create;
    private readonly Func<IStateMachine>? _createOld;
    private readonly ArchivedSteps _steps;
    private readonly ReplayedCode _current;

    /// <summary>The steps since the states were last found to be equal.</summary>
    private readonly List<ArchivedStep> _uncompared = [];
    private (MachineImage Today, MachineImage Old) _lastEqualStates;

    /// <summary>The previous release, or null if there is none or the cluster has moved to a version that it does not support.</summary>
    private ReplayedCode? _old;
    private long _commands;
    private long _commandsAtHash;
    private long _hashedIndex;
    private long _comparedIndex;
    private long _repliesCheckedIndex;
    private long _stateCheckedIndex;

    /// <summary>The first command since the last recorded check whose handler threw an exception. It may have thrown in the cluster too.</summary>
    private (long Index, Exception Thrown)? _suspect;

    public ReleaseComparison(string name, Func<IStateMachine> create, Func<IStateMachine>? createOld, ArchivedSteps steps)
    {
        (_name, _create, _createOld, _steps, _lastEqualStates) = (name, create, createOld, steps, (steps.Saved, steps.Saved));
        _current = new ReplayedCode(name, create(), steps.Saved);
        _old = createOld is null ? null : new ReplayedCode(name, createOld(), steps.Saved);
        if (_old?.Version < steps.Record.Code.Version) DropOld();
    }

    public ReplayResult Run(CancellationToken cancellationToken)
    {
        ReplayDifference? difference = FindDifference(cancellationToken);
        if (difference is null && _old is not null) _comparedIndex = _steps.LastIndex;
        return new ReplayResult
        {
            Difference = difference,
            Machine = _current.Machine,
            FirstRevision = _steps.Saved.Index,
            LastRevision = difference is null ? _steps.LastIndex : _current.Index,
            Commands = _commands,
            ComparedRevision = _comparedIndex,
            RepliesCheckedRevision = _repliesCheckedIndex,
            StateCheckedRevision = _stateCheckedIndex,
        };
    }

    /// <summary>Disposes of the previous release's instance. The instance of the current code belongs to the caller.</summary>
    public void Dispose() => DropOld();

    private static ReplayDifference CreateDifference(ReplayedCode today, ReplayDifferenceKind kind, (string Today, string Before) results) => new()
    {
        Kind = kind,
        Revision = today.Index,
        FirstRevision = today.Index,
        Command = today.Command,
        Today = results.Today,
        Before = results.Before,
        Exception = today.Thrown,
    };

    /// <summary>Compares the outcomes of the last step, but not the states.</summary>
    private static ReplayDifference? CompareOutcomes(ReplayedCode today, ReplayedCode? old)
    {
        if (today.Halt is not null || old?.Halt is not null)
        {
            return CreateDifference(today, ReplayDifferenceKind.Halt, (Outcome(today), old is null ? "unknown without the previous release" : Outcome(old)));
        }

        if (old is null) return null;
        if (!today.Reply.Span.SequenceEqual(old.Reply.Span)) return DescribeReplies(today, old);
        if (today.DataDigest == old.DataDigest) return null;
        (string Today, string Before) events = (today.DescribeEvents(), old.DescribeEvents());
        return events.Today != events.Before
            ? CreateDifference(today, ReplayDifferenceKind.Events, events)
            : CreateDifference(today, ReplayDifferenceKind.Timers, (today.DescribeTimers(), old.DescribeTimers()));

        static string Outcome(ReplayedCode code) => code.Halt is { } halt ? $"halts: {halt}" : code.Reply.IsEmpty ? "continues" : Excerpt(code.Reply.Span, 0);
    }

    /// <summary>For a batch, describes the first command whose replies differ.</summary>
    private static ReplayDifference DescribeReplies(ReplayedCode today, ReplayedCode old)
    {
        foreach ((int position, (ReadOnlyMemory<byte> ofToday, ReadOnlyMemory<byte> ofOld)) in today.BatchCommandReplies.Zip(old.BatchCommandReplies).Index())
        {
            if (ofToday.Span.SequenceEqual(ofOld.Span)) continue;
            return CreateDifference(today, ReplayDifferenceKind.Reply, Excerpts(ofToday.Span, ofOld.Span)) with { Command = today.CommandAt(position) };
        }

        return CreateDifference(today, ReplayDifferenceKind.Reply, Excerpts(today.Reply.Span, old.Reply.Span));
    }

    private static (string Today, string Before) Excerpts(ReadOnlySpan<byte> today, ReadOnlySpan<byte> before)
    {
        int from = Math.Max(0, today.CommonPrefixLength(before) - (ShownBytes / 2));

        // The excerpt must not begin in the middle of a character.
        while (from > 0 && (today[from] & 0xC0) == 0x80) from--;
        return (Excerpt(today, from), Excerpt(before, from));
    }

    private static string Excerpt(ReadOnlySpan<byte> bytes, int from) =>
        $"{(from > 0 ? "…" : "")}{new ByteExcerpt(bytes.Slice(from, Math.Min(ShownBytes, bytes.Length - from)).ToArray(), bytes.Length - from)}";

    private static bool AreSame(MachineImage one, MachineImage? other) =>
        other is not null
            && one.Pieces().SequenceEqual(other.Pieces(), EqualityComparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceEqual(right)));

    private ReplayDifference? FindDifference(CancellationToken cancellationToken)
    {
        if (CheckDefaults() is { } unreadable) return unreadable;
        foreach (ArchivedStep step in _steps.Read())
        {
            cancellationToken.ThrowIfCancellationRequested();
            bool isCheck = step.Step.Kind is StepKind.Check or StepKind.RepliesAgreed or StepKind.StateAgreed;
            if ((isCheck ? TakeCheck(step.Step) : Take(step)) is { } difference) return difference;
        }

        return CompareStates() ?? CheckDefaults();
    }

    private ReplayDifference? CheckDefaults()
    {
        _current.CheckDefaults(_steps.Record.Code);
        return _current.Halt is null && _old?.Halt is null ? null : CompareOutcomes(_current, _old);
    }

    private ReplayDifference? Take(in ArchivedStep step)
    {
        if (_old?.Version < step.Step.Context.Version)
        {
            if (CompareStates() is { } beforeRaise) return beforeRaise;
            _comparedIndex = step.Step.Index - 1;
            DropOld();
        }

        _current.Take(step);
        _old?.Take(step);
        if (!step.IsSkipped) _commands += step.Step.CommandCount;
        if (_current.Thrown is { } thrown) _suspect ??= (step.Step.Index, thrown);

        // A different outcome is often caused by an earlier difference in the state, so look for that first.
        if (CompareOutcomes(_current, _old) is { } difference) return Bisect() ?? difference;
        if (_old is null) return null;
        _uncompared.Add(step);
        return step.Step.Kind != StepKind.Begin && (long)_uncompared.Count * StateBytesPerStep >= _current.Bytes ? CompareStates() : null;
    }

    /// <summary>Checks the current code against what a majority of the cluster recorded.</summary>
    private ReplayDifference? TakeCheck(MachineStep step)
    {
        if (step is { Kind: StepKind.Check, Subject: not 0 })
        {
            if ((_commands - _commandsAtHash + 1) * StateBytesPerStep < _current.Bytes) step = step with { Subject = 0 };
            else (_commandsAtHash, _hashedIndex) = (_commands, step.Index);
        }

        _current.Take(new ArchivedStep(step, IsSkipped: false));
        if (_current.Halt is not null) return Bisect() ?? (step.Kind == StepKind.Check ? CompareOutcomes(_current, _old) : DescribeFailedCheck(step));
        if (step.Kind == StepKind.StateAgreed && step.Subject == _hashedIndex && step.Shape == _current.Shape) _stateCheckedIndex = step.Subject;
        if (step.Kind == StepKind.RepliesAgreed) _repliesCheckedIndex = step.Subject;
        if (_suspect?.Index < _repliesCheckedIndex) _suspect = null;
        return null;
    }

    /// <summary>
    /// Describes a recorded check that failed. A state may have been wrong for some time before it produced a wrong reply, so the range starts after the last
    /// successful check of the state.
    /// </summary>
    private ReplayDifference DescribeFailedCheck(in MachineStep agreed)
    {
        long first = Math.Max(_steps.Saved.Index, _stateCheckedIndex) + 1;
        string replies = _repliesCheckedIndex >= first ? $" The replies were correct up to revision {_repliesCheckedIndex}." : "";
        (long Index, Exception Thrown)? suspect = _suspect?.Index < agreed.Subject ? _suspect : null;
        return new ReplayDifference
        {
            Kind = ReplayDifferenceKind.RecordedCheck,
            FirstRevision = first,
            Revision = agreed.Subject,
            Today = $"{_current.Halt}.{replies}{(suspect is null ? "" : $" The command of revision {suspect.Value.Index} throws.")}",
            Before = _old is null
                ? "the log contains only digests. To find the command, set UpdatedFrom to the release that wrote these entries."
                : "the same as the current code, so a different release wrote these entries. "
                    + "Set UpdatedFrom to that release, or start later with FromRevision.",
            Exception = suspect?.Thrown,
        };
    }

    private ReplayDifference? CompareStates()
    {
        if (_old is null || _uncompared.Count == 0) return null;
        if (CompareStates(_current, _old, out (MachineImage, MachineImage) saved) is { } difference)
        {
            // Bisection starts from saved states, so it cannot reproduce a difference that depends on anything else.
            return _uncompared.Count == 1 ? difference : Bisect() ?? difference with { FirstRevision = _uncompared[0].Step.Index, Command = null };
        }

        (_lastEqualStates, _comparedIndex) = (saved, _uncompared[^1].Step.Index);
        _uncompared.Clear();
        return null;
    }

    /// <summary>
    /// Compares the states of the two releases. A release may save the same state in a different format. So if the saved bytes differ, the current code reads
    /// what the old code saved, and the result must equal its own state.
    /// </summary>
    private ReplayDifference? CompareStates(ReplayedCode today, ReplayedCode old, out (MachineImage Today, MachineImage Old) saved)
    {
        saved = default;
        if ((today.Save(), old.Save()) is not ({ } ofToday, { } ofOld)) return CompareOutcomes(today, old);
        saved = (ofToday, ofOld);
        if (AreSame(ofToday, ofOld)) return null;
        using var reread = new ReplayedCode(_name, _create(), ofOld);
        if (reread.Halt is { } halt)
            return CreateDifference(today, ReplayDifferenceKind.Halt, ($"halts: {halt}", Excerpt(old.DescribeState(), 0))) with { Exception = reread.Thrown };
        bool isSame = today.Machine.ComputeDigest() is not 0 and var digest ? digest == reread.Machine.ComputeDigest() : AreSame(ofToday, reread.Save());
        return isSame ? null : CreateDifference(today, ReplayDifferenceKind.State, Excerpts(today.DescribeState(), reread.DescribeState()));
    }

    /// <returns>The first difference, or null if the states are equal after all uncompared steps.</returns>
    private ReplayDifference? Bisect()
    {
        if (_old is null || _uncompared.Count == 0 || CompareAfter(_uncompared.Count) is not { } first) return null;
        for (int same = 0, different = _uncompared.Count; different - same > 1;)
        {
            int middle = (same + different) / 2;
            if (CompareAfter(middle) is { } earlier) (different, first) = (middle, earlier);
            else same = middle;
        }

        return first;
    }

    private ReplayDifference? CompareAfter(int count)
    {
        using ReplayedCode today = new(_name, _create(), _lastEqualStates.Today), old = new(_name, _createOld!(), _lastEqualStates.Old);
        foreach (ArchivedStep step in _uncompared.Take(count))
        {
            today.Take(step);
            old.Take(step);
        }

        return CompareStates(today, old, out _);
    }

    private void DropOld()
    {
        _old?.Dispose();
        _old = null;
    }
}
