namespace DEngine.Simulation.Checking;

// The parts of the linearizability search that are specific to keys with appends: pruning rules R3 and R6, which LinearizationSearch.Moves.cs lists.
// A step is one client operation, and a move places a step next in the order that is being built. An optional step has an unknown outcome, so
// the order may omit it. Steps with the same kind and values form a class.
internal sealed partial class LinearizationSearch
{
    // Maps a value that a read observed to the classes of optional overwrites whose result can grow into that value.
    private readonly Dictionary<int, int[]> _overwritesFor = [];
    private ObserverCounts? _observers;
    private int[] _classOfText = [];

    // The most urgent read: the one that completes first, among the reads that may be placed next and the first read after them. -1 if no read is left.
    private int _target = -1;

    private void PrepareAppends()
    {
        _observers = new ObserverCounts(_values);
        foreach (SearchStep step in _required)
        {
            if (step.Kind is HistoryStepKind.Read or HistoryStepKind.Cas)
                _observers.Add(step.First, 1);
        }

        // An optional compare-and-set can be placed at any later point, so it always counts as a possible observer.
        foreach (SearchStep step in _optional)
        {
            if (step.Kind == HistoryStepKind.Cas)
                _observers.Add(step.First, 1);
        }

        _classOfText = new int[_problem.ClassCount];
        Array.Fill(_classOfText, -1);
        foreach (SearchStep step in _required.Concat(_optional))
        {
            if (step.Kind == HistoryStepKind.Append)
                _classOfText[step.First] = step.Class;
        }
    }

    private int ResultWithAppends(in SearchStep step) => StateOrDead(step.Kind == HistoryStepKind.Append ? _values.Append(_state, step.First) : step.Result);

    private int StateOrDead(int state) => _observers!.AnyFor(state) ? state : ValueTable.Dead;

    private void FindTarget()
    {
        _target = _highest + 1 < _nextRead.Length ? _nextRead[_highest + 1] : -1;
        for (int entry = _next[_head]; !IsCompletion(entry); entry = _next[entry])
        {
            int index = entry >> 1;
            if (_required[index].Kind == HistoryStepKind.Read && (_target < 0 || _required[index].Complete < _required[_target].Complete))
                _target = index;
        }
    }

    // R6: Returns true if the most urgent read, and every read that may be placed next, remain possible after the move.
    private bool MayReach(int moved, int result)
    {
        if (_target < 0)
            return true;
        if (!StaysPossible(moved, result, _target))
            return false;
        for (int entry = _next[_head]; !IsCompletion(entry); entry = _next[entry])
        {
            int index = entry >> 1;
            if (index != _target && _required[index].Kind == HistoryStepKind.Read && !StaysPossible(moved, result, index))
                return false;
        }

        return true;
    }

    private bool StaysPossible(int moved, int result, int read)
    {
        int observed = _required[read].First;
        int deadline = _required[read].Complete;
        if (GrowsInto(moved, result, observed, deadline))
            return true;
        for (int entry = _next[_head]; entry != (2 * read) + 1; entry = _next[entry])
        {
            if (IsCompletion(entry) || entry >> 1 == moved)
                continue;
            ref readonly SearchStep step = ref _required[entry >> 1];
            if (step.Kind is HistoryStepKind.Write or HistoryStepKind.Cas && GrowsInto(moved, step.Result, observed, deadline))
                return true;
        }

        foreach (int @class in OptionalOverwritesFor(observed))
        {
            if (NextUnused(@class, deadline) is { } index && index != ~moved && GrowsInto(moved, _optional[index].Result, observed, deadline))
                return true;
        }

        return false;
    }

    // Returns true if the state equals the observed value, or is a prefix of it and an append of the first missing text may still be available.
    private bool GrowsInto(int moved, int state, int observed, int deadline)
    {
        if (!_values.CanGrowInto(state, observed))
            return false;
        if (state == observed)
            return true;
        foreach (int text in _values.NextTexts(state, observed))
        {
            int @class = _classOfText[text];
            if (@class < 0 || NextUnused(@class, deadline) is not null)
                return true;
            for (int entry = _next[_head]; entry != _tail; entry = _next[entry])
            {
                ref readonly SearchStep step = ref _required[entry >> 1];
                if (IsCompletion(entry) ? step.Complete >= deadline : step.Class == @class && entry >> 1 != moved)
                {
                    if (IsCompletion(entry))
                        break;
                    return true;
                }
            }
        }

        return false;
    }

    private int[] OptionalOverwritesFor(int observed)
    {
        if (_optional.Length == 0)
            return [];
        if (!_overwritesFor.TryGetValue(observed, out int[]? classes))
        {
            var found = new List<int>();
            foreach (int @class in _classesByResult[0])
            {
                ref readonly SearchStep step = ref _optional[_optionalClasses[@class][0]];
                if (step.Kind != HistoryStepKind.Append && _values.CanGrowInto(step.Result, observed))
                    found.Add(@class);
            }

            classes = [.. found];
            _overwritesFor.Add(observed, classes);
        }

        return classes;
    }

    // R3: Returns true if a step can observe the state, or a value that extends it, before a required step has definitely replaced it.
    private bool MayBeObserved(int state)
    {
        if (_optionalCas > 0)
            return true;
        for (int entry = _next[_head]; entry != _tail; entry = _next[entry])
        {
            ref readonly SearchStep step = ref _required[entry >> 1];
            if (IsCompletion(entry) && step.Kind is HistoryStepKind.Write or HistoryStepKind.Cas)
                return false;
            if (step.Kind is HistoryStepKind.Read or HistoryStepKind.Cas && _values.CanGrowInto(state, step.First))
                return true;
        }

        return false;
    }

    // R3 for appends. The classes are ordered by their first invocation, so the loop ends at the first class that is invoked too late.
    private void TryOptionalWithAppends(int firstCompletion)
    {
        if (_optional.Length == 0)
            return;
        foreach (int @class in _classesByResult[0])
        {
            if (_optional[_optionalClasses[@class][0]].Invoke > firstCompletion)
                break;
            if (NextUnused(@class, firstCompletion) is not { } index)
                continue;
            ref readonly SearchStep step = ref _optional[index];
            if (step.Kind == HistoryStepKind.Cas && step.First != _state)
                continue;
            int result = ResultWithAppends(step);
            if (result == _state || result == ValueTable.Dead || !MayBeObserved(result) || !MayReach(~index, result))
                continue;
            bool helps = _target >= 0 && _values.CanGrowInto(result, _required[_target].First);
            _moves.Add(new Move(~index, result, @class, helps ? _required[_target].Complete : int.MaxValue));
        }
    }
}
