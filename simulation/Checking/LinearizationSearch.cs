namespace DEngine.Simulation.Checking;

/// <summary>
/// Searches for an order of a key's steps that is consistent with real time and with the model. It uses the algorithm of Wing and Gong ("Testing and verifying
/// concurrent objects", 1993) with Lowe's memoization of configurations ("Testing for linearizability", 2017). The unplaced steps form a doubly linked list of
/// invocations and completions, and the steps that may be placed next are the invocations before the first completion.
/// </summary>
/// <remarks>
/// The search is fast because most search nodes have a single successor (see LinearizationSearch.Moves.cs), and because each configuration is stored with the
/// optional steps that it used: a configuration that used a subset of them is at least as good. An instance can be used only once.
/// </remarks>
internal sealed partial class LinearizationSearch
{
    private const int WordBits = 64;

    private readonly KeyProblem _problem;
    private readonly SearchStep[] _required;
    private readonly SearchStep[] _optional;
    private readonly ValueTable _values;
    private readonly OptionalSets _sets = new();
    private readonly ConfigurationTable _memory;

    // Entry 2i is the invocation of step i, and entry 2i + 1 is its completion. The last two entries are the head and the tail of the list.
    private readonly int[] _next;
    private readonly int[] _previous;
    private readonly int _head;
    private readonly int _tail;

    // The current configuration. Bit i of _placed is set if required step i is placed, and _placedHash is the hash of that set.
    private readonly ulong[] _placed;
    private readonly List<int> _order = [];
    private ulong _placedHash;
    private int _left;
    private int _highest = -1;
    private int _state = ValueTable.Absent;
    private int _used;

    private readonly List<Frame> _stack = [];
    private readonly bool[] _isCut;

    public LinearizationSearch(KeyProblem problem, int configurationsMax)
    {
        _problem = problem;
        _required = problem.Required;
        _optional = problem.Optional;
        _values = problem.Values;
        _memory = new ConfigurationTable(configurationsMax, _sets);
        _left = _required.Length;
        _placed = new ulong[(_required.Length / WordBits) + 1];
        _head = 2 * _required.Length;
        _tail = _head + 1;
        (_next, _previous) = Link(_required, _head, _tail);
        _isCut = FindCuts(_required, _optional);
        (_producers, _needs) = CountProducersAndNeeds();
        _wanting = new int[_needs.Length];
        _wantedBy = new int[_needs.Length];
        _moveOfClass = new int[problem.ClassCount];
        _nextRead = FindNextReads(_required);
        _optionalClasses = GroupOptional(_optional, problem.ClassCount);
        _classesByResult = GroupByResult();
        _usedOfClass = new int[problem.ClassCount];
        if (HasAppends)
            PrepareAppends();
    }

    /// <summary>The furthest event position that the search reached. All steps that completed before this event could be placed in a single order.</summary>
    public int FurthestPosition { get; private set; } = -1;

    /// <summary>The number of configurations that were stored.</summary>
    public long Configurations => _memory.Total;

    /// <summary>Returns the order that was found. Call it only after <see cref="Run"/> has found the history linearizable.</summary>
    public List<SearchStep> Order() => [.. _order.Select(s => s >= 0 ? _required[s] : _optional[~s])];

    public Verdict Run()
    {
        if (HasImpossibleObservation())
            return Verdict.NotLinearizable;
        Enter(0);
        while (_left > 0)
        {
            if (_stack.Count == 0)
                return Verdict.NotLinearizable;
            Frame frame = _stack[^1];
            if (frame.Cursor == frame.MovesEnd)
            {
                Leave(frame);
                continue;
            }

            Move move = _moves[frame.Cursor];
            _stack[^1] = frame with { Cursor = frame.Cursor + 1 };
            int orderStart = _order.Count;
            Place(move.Step, move.Result);
            if (!Enter(orderStart))
                return Verdict.Undecided;
        }

        return Verdict.Linearizable;
    }

    // Continues the search from a newly reached configuration. Returns false if the configuration table is full.
    private bool Enter(int orderStart)
    {
        PlaceMatchingReads();
        if (_left == 0)
            return true;
        if (HasAppends)
            _state = StateOrDead(_state);

        int first = _next[_head] >> 1;
        FurthestPosition = Math.Max(FurthestPosition, FirstCompletion());

        // An optional step that is invoked while the first unplaced step is open may be placed before that step. That is a choice, and the search may have to
        // backtrack over it.
        if (_isCut[first] && _highest == first - 1 && _used == 0)
        {
            // Every valid order passes through exactly this configuration, so backtracking to earlier choices cannot change the result.
            _stack.Clear();
            _moves.Clear();
            _memory.Clear();
        }

        int word = first / WordBits;
        int length = Math.Max(0, (_highest / WordBits) - word + 1);
        ConfigurationAddResult addResult = _highest < 0
            ? _memory.TryAdd(0, _state, _used, 0, [])
            : _memory.TryAdd(_placedHash, _state, _used, word, _placed.AsSpan(word, length));
        switch (addResult)
        {
            case ConfigurationAddResult.Full:
                return false;
            case ConfigurationAddResult.Known:
                Restore(orderStart);
                return true;
            case ConfigurationAddResult.New:
                int movesStart = _moves.Count;
                FindMoves();
                _stack.Add(new Frame(orderStart, movesStart, movesStart, _moves.Count, _state, _used, _highest));
                return true;
            default:
                throw new InvalidOperationException($"no such verdict: {addResult}");
        }
    }

    private void Leave(in Frame frame)
    {
        _moves.RemoveRange(frame.MovesStart, _moves.Count - frame.MovesStart);
        _stack.RemoveAt(_stack.Count - 1);
        Restore(frame.OrderStart);
    }

    // Returns to the configuration of the top frame. If the stack is empty, the search is over and the state no longer matters.
    private void Restore(int orderStart)
    {
        for (int i = _order.Count - 1; i >= orderStart; i--)
            Unplace(_order[i]);
        _order.RemoveRange(orderStart, _order.Count - orderStart);
        if (_stack.Count == 0)
            return;
        Frame top = _stack[^1];
        (_state, _used, _highest) = (top.State, top.Used, top.Highest);
    }

    private void Place(int step, int result)
    {
        _order.Add(step);
        _state = result;
        if (step < 0)
        {
            _used = _sets.With(_used, ~step);
            CountOptional(_optional[~step], 1);
            return;
        }

        _left--;
        _highest = Math.Max(_highest, step);
        Toggle(step);
        CountRequired(_required[step], -1);
        Unlink((2 * step) + 1);
        Unlink(2 * step);
    }

    private void Unplace(int step)
    {
        if (step < 0)
        {
            CountOptional(_optional[~step], -1);
            return;
        }

        _left++;
        Toggle(step);
        CountRequired(_required[step], 1);
        Relink(2 * step);
        Relink((2 * step) + 1);
    }

    private void Toggle(int step)
    {
        _placed[step / WordBits] ^= 1UL << (step % WordBits);
        _placedHash ^= Mixing.Mix((ulong)step + 1);
    }

    private void Unlink(int entry)
    {
        _next[_previous[entry]] = _next[entry];
        _previous[_next[entry]] = _previous[entry];
    }

    // Undoes Unlink. Calls must be made in reverse order, because the entry still points to the neighbors that it had when it was unlinked.
    private void Relink(int entry)
    {
        _next[_previous[entry]] = entry;
        _previous[_next[entry]] = entry;
    }

    private static bool IsCompletion(int entry) => (entry & 1) != 0;

    // Returns the position of the first completion in the list, which bounds the steps that may be placed next. One exists whenever a required step is
    // unplaced.
    private int FirstCompletion()
    {
        int entry = _next[_head];
        while (!IsCompletion(entry))
            entry = _next[entry];
        return _required[entry >> 1].Complete;
    }

    private static (int[] Next, int[] Previous) Link(SearchStep[] required, int head, int tail)
    {
        int[] entries = new int[2 * required.Length];
        int[] positions = new int[entries.Length];
        for (int entry = 0; entry < entries.Length; entry++)
        {
            entries[entry] = entry;
            positions[entry] = (entry & 1) == 0 ? required[entry >> 1].Invoke : required[entry >> 1].Complete;
        }

        Array.Sort(positions, entries);
        int[] next = new int[entries.Length + 2];
        int[] previous = new int[entries.Length + 2];
        int last = head;
        foreach (int entry in entries)
        {
            next[last] = entry;
            previous[entry] = last;
            last = entry;
        }

        next[last] = tail;
        previous[tail] = last;
        return (next, previous);
    }

    // Step i is a cut if all earlier steps have completed, the last of them ran alone and determines the state, and no optional step has been invoked yet.
    // Every valid order then has the same configuration at that step.
    private static bool[] FindCuts(SearchStep[] required, SearchStep[] optional)
    {
        bool[] cuts = new bool[required.Length];
        int firstOptional = optional.Length == 0 ? int.MaxValue : optional[0].Invoke;
        int completed = -1;
        bool lastAlone = false;
        for (int i = 0; i < required.Length; i++)
        {
            bool quiescent = completed < required[i].Invoke;
            cuts[i] = i > 0 && quiescent && lastAlone && required[i - 1].Kind != HistoryStepKind.Append && firstOptional > required[i].Invoke;
            lastAlone = quiescent;
            completed = Math.Max(completed, required[i].Complete);
        }

        return cuts;
    }

    /// <param name="OrderStart">The length of the order before the move that led to this frame.</param>
    /// <param name="MovesStart">The index of this frame's first move in the shared list of moves.</param>
    /// <param name="Cursor">The index of the move to try next.</param>
    /// <param name="MovesEnd">The index after this frame's last move.</param>
    /// <param name="State">The configuration's state.</param>
    /// <param name="Used">The set of optional steps that the configuration has used.</param>
    /// <param name="Highest">The highest index of any placed required step.</param>
    private readonly record struct Frame(int OrderStart, int MovesStart, int Cursor, int MovesEnd, int State, int Used, int Highest);
}
