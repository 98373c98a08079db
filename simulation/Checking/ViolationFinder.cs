namespace DEngine.Simulation.Checking;

/// <summary>
/// Finds the earliest event at which a key's history stops being linearizable. Every prefix of a linearizable history is linearizable, so there is exactly one
/// such event. It is a completion, because an invocation alone imposes no constraint.
/// </summary>
internal static class ViolationFinder
{
    // A limit for each search. The verdict is already known, and finding the exact event is not worth the time that a hard history could take.
    private const int ConfigurationsMax = 1_000_000;

    /// <param name="operations">The operations of one key whose history is not linearizable, in order of invocation.</param>
    /// <param name="furthest">An event position such that all operations that completed before it can be ordered.</param>
    /// <param name="configurationsMax">The maximum number of configurations for each search.</param>
    public static Violation Find(IReadOnlyList<Operation> operations, int furthest, int configurationsMax)
    {
        configurationsMax = Math.Min(configurationsMax, ConfigurationsMax);
        Operation[] completed = [.. operations.Where(o => o.Outcome == OperationResult.Ok).OrderBy(o => o.CompletePosition)];

        // Invariant: the history is linearizable up to completion good - 1, and not linearizable up to completion bad.
        int good = completed.Count(o => o.CompletePosition < furthest);
        int bad = completed.Length - 1;
        bool exact = true;

        // The event is usually near the furthest point that the search reached, so probe there first, and then bisect.
        int reach = 1;
        while (good < bad && exact)
        {
            int probe = Math.Min(good + reach - 1, (good + bad) / 2);
            switch (Search(operations, completed[probe].CompletePosition, configurationsMax).Verdict)
            {
                case Verdict.Linearizable:
                    good = probe + 1;
                    reach *= 2;
                    break;
                case Verdict.NotLinearizable:
                    bad = probe;
                    break;
                case Verdict.Undecided:
                    exact = false;
                    break;
                default:
                    throw new InvalidOperationException("no such verdict");
            }
        }

        Operation unplaceable = completed[bad];
        List<SearchStep> order = good == 0 ? [] : Search(operations, completed[good - 1].CompletePosition, configurationsMax).Order;
        Operation[] placed = [.. order.Select(s => s.Source)];
        Operation[] concurrent =
        [
            .. operations.Where(o => o != unplaceable && o.Outcome != OperationResult.Fail
                && o.InvokePosition < unplaceable.CompletePosition && o.CompletePosition > unplaceable.InvokePosition)
        ];
        string explanation = ViolationText.Write(operations, unplaceable, exact, placed, concurrent);
        return new Violation(unplaceable.Key, unplaceable, exact, placed, concurrent, explanation);
    }

    private static (Verdict Verdict, List<SearchStep> Order) Search(IReadOnlyList<Operation> operations, int lastPosition, int configurationsMax)
    {
        var search = new LinearizationSearch(KeyProblem.Build(operations, lastPosition), configurationsMax);
        Verdict verdict = search.Run();
        return (verdict, verdict == Verdict.Linearizable ? search.Order() : []);
    }
}
