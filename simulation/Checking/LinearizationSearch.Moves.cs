namespace DEngine.Simulation.Checking;

// Chooses the steps that the search tries next. Each rule prunes only moves that are not needed: if a valid order exists, one also exists without them.
//
//  R1  A read that may come next and returns the current state is placed immediately, and no other move is tried. In any valid order it can be moved up to
//      here, because it changes nothing, and everything that must precede it has been placed.
//  R2  Among required steps with the same effect, only the one that completes first is tried, because an order that takes another of them first stays valid
//      if the two are swapped. Among optional steps with the same effect, only the first one invoked is tried, because they have no completion time.
//  R3  An optional step is tried only where the next required step observes it, directly or through an optional cas. In a valid order with the fewest
//      optional steps, none is overwritten without being observed, because it could then be omitted. For a key with appends, the condition is weaker: the
//      result must be a prefix of a string that is observed before a required overwrite has completed.
//  R4  The search does not leave a state that some step still needs to observe, if no remaining step can restore that state.
//  R5  If no remaining step needs to observe the current state, and all readers of a write may also come next (or it has none), that write is placed
//      immediately, and no other move is tried. In any valid order, the write and its reads can be moved up to here together, because the step that follows
//      them there overwrites the value without observing it, and so does the step that follows here. This does not hold with an optional cas, which might
//      observe the value.
//  R6  For a key with appends, all states that cannot grow into any string that remains to be observed are equivalent, and are merged into one "dead" state.
//      Also, the reads that come or may come next must stay possible: either the remaining appends can grow the state into their results, or a remaining
//      step writes another string that can grow into them.
//
// If each value is written once, as in the simulator's workloads, R4 and R5 leave almost no choice, so histories are checked in linear time at any
// concurrency. With few values and many open operations, the search is exponential at worst, and its memory is bounded.
internal sealed partial class LinearizationSearch
{
    private readonly List<Move> _moves = [];
    private readonly List<int> _wanted = [];

    // Indexed by state, for a key without appends: the number of unplaced steps that produce the state, and the number of unplaced required steps that observe
    // it.
    private readonly int[] _producers;
    private readonly int[] _needs;

    // Indexed by state, and valid only while moves are being generated: the number of reads that may be placed next and return the state, and the earliest
    // completion of a step that observes it.
    private readonly int[] _wanting;
    private readonly int[] _wantedBy;

    // Indexed by class: the slot of the move found for the class in the current search node (validated on use), the class's optional steps in order of
    // invocation, and how many of those are used.
    private readonly int[] _moveOfClass;
    private readonly int[][] _optionalClasses;
    private readonly int[] _usedOfClass;

    // Maps a state to the classes of optional steps that produce it. For a key with appends, all classes are stored under 0.
    private readonly Dictionary<int, List<int>> _classesByResult;

    // For each required step, the index of the first read at or after it, or -1 if there is none.
    private readonly int[] _nextRead;
    private int _optionalCas;

    private bool HasAppends => _problem.HasAppends;

    // Returns true if a required step observes a value that no step produces. With appends, a string can be built in many ways, which the search has to try.
    private bool HasImpossibleObservation()
    {
        if (HasAppends)
            return false;
        for (int state = 0; state < _needs.Length; state++)
        {
            if (_needs[state] > 0 && _producers[state] == 0 && state != ValueTable.Absent)
                return true;
        }

        return false;
    }

    // R1.
    private void PlaceMatchingReads()
    {
        for (int entry = _next[_head]; entry != _tail && !IsCompletion(entry); entry = _next[entry])
        {
            int step = entry >> 1;
            if (_required[step].Kind == HistoryStepKind.Read && _required[step].First == _state)
                Place(step, _state);
        }
    }

    private void FindMoves()
    {
        int start = _moves.Count;
        int firstCompletion = CollectWantedStates();
        if (HasAppends)
            FindTarget();
        if (TryForcedWrite(out Move forced))
        {
            _moves.Add(forced);
        }
        else
        {
            for (int entry = _next[_head]; !IsCompletion(entry); entry = _next[entry])
                TryRequired(entry >> 1, start);
            if (HasAppends)
                TryOptionalWithAppends(firstCompletion);
            else
                TryOptional(firstCompletion);
            SortMoves(start);
        }

        foreach (int state in _wanted)
            _wanting[state] = _wantedBy[state] = 0;
        _wanted.Clear();
    }

    // Fills _wanted, _wanting and _wantedBy from the steps that may be placed next, and returns the earliest completion of any unplaced required step.
    private int CollectWantedStates()
    {
        int entry = _next[_head];
        for (; !IsCompletion(entry); entry = _next[entry])
        {
            ref readonly SearchStep step = ref _required[entry >> 1];
            if (HasAppends || step.Kind is not (HistoryStepKind.Read or HistoryStepKind.Cas) || step.First == _state)
                continue;
            Want(step.First, step.Complete);
            if (step.Kind == HistoryStepKind.Read)
                _wanting[step.First]++;
        }

        return _required[entry >> 1].Complete;
    }

    private void Want(int state, int by)
    {
        if (_wantedBy[state] == 0)
        {
            _wanted.Add(state);
            _wantedBy[state] = by;
        }

        _wantedBy[state] = Math.Min(_wantedBy[state], by);
    }

    // R5.
    private bool TryForcedWrite(out Move move)
    {
        move = default;
        if (HasAppends || _optionalCas > 0 || _needs[_state] > 0)
            return false;
        for (int entry = _next[_head]; !IsCompletion(entry); entry = _next[entry])
        {
            ref readonly SearchStep step = ref _required[entry >> 1];
            if (step.Kind == HistoryStepKind.Write && _needs[step.First] == _wanting[step.First])
            {
                move = new Move(entry >> 1, step.First, step.Class, step.Complete);
                return true;
            }
        }

        return false;
    }

    private void TryRequired(int index, int start)
    {
        ref readonly SearchStep step = ref _required[index];
        if (step.Kind == HistoryStepKind.Read || (step.Kind == HistoryStepKind.Cas && step.First != _state))
            return;
        int result = HasAppends ? ResultWithAppends(step) : step.Result;
        bool stays = HasAppends ? MayReach(index, result) : MayLeave(step, result);
        if (!stays)
            return;

        int deadline = step.Complete;
        if (HasAppends && _target >= 0 && _values.CanGrowInto(result, _required[_target].First))
            deadline = Math.Min(deadline, _required[_target].Complete);
        else if (!HasAppends && _wantedBy[result] > 0)
            deadline = Math.Min(deadline, _wantedBy[result]);
        var move = new Move(index, result, step.Class, deadline);

        // R2. The slot belongs to the current search node only if it is within this node's moves and that move has the same class.
        int slot = _moveOfClass[step.Class];
        if (slot < start || slot >= _moves.Count || _moves[slot].Class != step.Class)
        {
            _moveOfClass[step.Class] = _moves.Count;
            _moves.Add(move);
        }
        else if (step.Complete < _required[_moves[slot].Step].Complete)
        {
            _moves[slot] = move;
        }
    }

    // R4.
    private bool MayLeave(in SearchStep step, int result)
    {
        int needs = _needs[_state] - (step.Kind == HistoryStepKind.Cas ? 1 : 0);
        return result == _state || needs == 0 || _producers[_state] > 0;
    }

    // R3. _wanted grows during the loop when an optional compare-and-set that produces a wanted state first needs another state.
    private void TryOptional(int firstCompletion)
    {
        if (_optional.Length == 0)
            return;
        for (int i = 0; i < _wanted.Count; i++)
        {
            int wanted = _wanted[i];
            if (!_classesByResult.TryGetValue(wanted, out List<int>? classes))
                continue;
            foreach (int @class in classes)
            {
                if (NextUnused(@class, firstCompletion) is not { } index)
                    continue;
                ref readonly SearchStep step = ref _optional[index];
                bool enabled = step.Kind == HistoryStepKind.Write || step.First == _state;
                if (enabled && MayLeave(step with { Kind = HistoryStepKind.Write }, wanted))
                    _moves.Add(new Move(~index, wanted, @class, _wantedBy[wanted]));
                else if (!enabled)
                    Want(step.First, _wantedBy[wanted]);
            }
        }
    }

    private int? NextUnused(int @class, int firstCompletion)
    {
        int[] members = _optionalClasses[@class];
        int used = _usedOfClass[@class];
        return used < members.Length && _optional[members[used]].Invoke < firstCompletion ? members[used] : null;
    }

    // Sorts the moves by deadline, most urgent first. Insertion sort is stable, so the order is deterministic, and a required step precedes an optional step
    // with the same deadline.
    private void SortMoves(int start)
    {
        for (int i = start + 1; i < _moves.Count; i++)
        {
            Move move = _moves[i];
            int at = i;
            for (; at > start && _moves[at - 1].Deadline > move.Deadline; at--)
                _moves[at] = _moves[at - 1];
            _moves[at] = move;
        }
    }

    // The argument 'by' is -1 when the step is placed, and 1 when the placement is undone.
    private void CountRequired(in SearchStep step, int by)
    {
        if (HasAppends)
        {
            if (step.Kind is HistoryStepKind.Read or HistoryStepKind.Cas)
                _observers!.Add(step.First, by);
            return;
        }

        if (step.Kind is HistoryStepKind.Read or HistoryStepKind.Cas)
            _needs[step.First] += by;
        if (step.Kind is HistoryStepKind.Write or HistoryStepKind.Cas)
            _producers[step.Result] += by;
    }

    // The argument 'by' is 1 when the step is used, and -1 when that is undone.
    private void CountOptional(in SearchStep step, int by)
    {
        _usedOfClass[step.Class] += by;
        if (!HasAppends)
            _producers[step.Result] -= by;
    }

    private (int[] Producers, int[] Needs) CountProducersAndNeeds()
    {
        int[] producers = new int[_values.Count];
        int[] needs = new int[_values.Count];
        foreach (SearchStep step in _required.Concat(_optional))
        {
            if (step.Kind is HistoryStepKind.Write or HistoryStepKind.Cas)
            {
                producers[step.Result]++;
            }
        }

        foreach (SearchStep step in _required)
        {
            if (step.Kind is HistoryStepKind.Read or HistoryStepKind.Cas)
                needs[step.First]++;
        }

        _optionalCas = _optional.Count(s => s.Kind == HistoryStepKind.Cas);
        return (producers, needs);
    }

    private Dictionary<int, List<int>> GroupByResult()
    {
        var groups = new Dictionary<int, List<int>>();
        bool[] seen = new bool[_problem.ClassCount];
        foreach (SearchStep step in _optional)
        {
            if (seen[step.Class])
                continue;
            seen[step.Class] = true;
            int group = HasAppends ? 0 : step.Result;
            if (!groups.TryGetValue(group, out List<int>? classes))
                groups.Add(group, classes = []);
            classes.Add(step.Class);
        }

        return groups;
    }

    private static int[][] GroupOptional(SearchStep[] optional, int classCount)
    {
        var groups = new List<int>?[classCount];
        for (int i = 0; i < optional.Length; i++)
            (groups[optional[i].Class] ??= []).Add(i);
        return [.. groups.Select(g => g is null ? [] : g.ToArray())];
    }

    private static int[] FindNextReads(SearchStep[] required)
    {
        int[] next = new int[required.Length];
        int last = -1;
        for (int i = required.Length - 1; i >= 0; i--)
        {
            if (required[i].Kind == HistoryStepKind.Read)
                last = i;
            next[i] = last;
        }

        return next;
    }

    /// <param name="Step">The index of a required step, or the bitwise complement of the index of an optional step.</param>
    /// <param name="Result">The state after the move.</param>
    /// <param name="Class">The step's equivalence class.</param>
    /// <param name="Deadline">The earliest completion that this move enables. The search tries the most urgent move first.</param>
    private readonly record struct Move(int Step, int Result, int Class, int Deadline);
}
