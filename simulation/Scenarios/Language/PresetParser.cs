using DEngine.Core.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>
/// Parses the initial contents of a node's disk. Contents that no cluster could have written are rejected, because the checkers would blame the engine for
/// them.
/// </summary>
internal static class PresetParser
{
    private const long TermMax = 1L << 48, TermsApartMax = 1L << 31;

    /// <summary>
    /// The size of a record without a payload, and the fixed size of a directory: the identity, the vote copy, and a segment's header and zero padding.
    /// </summary>
    private const int EntryBytes = 48, DirectoryBytes = 16 << 10;

    public static void Read(Scenario scenario, Words words)
    {
        int node = words.Node(scenario.Plan);
        if (scenario.Presets.Exists(other => other.Node == node)) throw words.SyntaxError($"n{node + 1} already has a preset; remove one");
        long term = -1;
        NodeId vote = NodeId.None;
        if (words.Skip("term")) term = words.Number("term", 0, TermMax);
        if (words.Skip("voted"))
        {
            words.Expect("for");
            vote = new NodeId((uint)words.Node(scenario.Plan) + 1);
        }

        List<long> terms = words.Skip("log") ? ReadLog(words) : [];
        long last = terms.Count == 0 ? 0 : terms[^1];
        if (term < 0) term = last;
        if (term < last) throw words.SyntaxError($"the node's term {term} is lower than the term of its last entry, {last}");
        var preset = new Preset(node, terms, new HardState(term, vote));

        // A recorded run may begin with what a faulty engine has written.
        if (!scenario.IsRecorded) Check(preset, scenario, words);
        scenario.Presets.Add(preset);
    }

    /// <summary>
    /// Checks that the nodes' terms are not too far apart, because a node treats a frame as corrupted if its term is very far ahead of the node's own. Call it
    /// after the last preset.
    /// </summary>
    public static void CheckTerms(Scenario scenario, Words last)
    {
        long TermOf(int node) => scenario.Presets.Find(preset => preset.Node == node)?.HardState.Term ?? 0;
        long highest = Enumerable.Range(0, scenario.Plan.NodeCount).Max(TermOf);
        int lowest = Enumerable.Range(0, scenario.Plan.NodeCount - scenario.Plan.Spares).MinBy(TermOf);
        if (highest - TermOf(lowest) > TermsApartMax)
            throw last.SyntaxError($"n{lowest + 1} is more than {TermsApartMax} terms behind another node; give it a preset with a later term");
    }

    private static List<long> ReadLog(Words words) => TermRuns.TryRead(words.Rest(), out List<long> terms)
        ? terms
        : throw words.SyntaxError($"a log is written as terms and runs of terms, such as 1x3 4 4 5; it has at most {TermRuns.EntriesMax} entries");

    private static void Check(Preset preset, Scenario scenario, Words words)
    {
        if (preset.Terms.Any(term => term is < 1 or > TermMax) || !preset.Terms.Order().SequenceEqual(preset.Terms))
            throw words.SyntaxError($"the terms in a log must be from 1 to {TermMax}, and must never decrease; write them in order, such as 1 2 2 3");
        if (preset.HardState is { Term: 0, VotedFor.IsNone: false }) throw words.SyntaxError("there is no vote in term 0; write 'term 1' before 'voted'");
        foreach (Preset other in scenario.Presets) CheckMatching(preset.Terms, other, words);
        long bytes = DirectoryBytes + ((long)EntryBytes * preset.Terms.Count);
        if (bytes > scenario.Plan.Disk.CapacityBytes) throw words.SyntaxError($"this preset needs more disk space; set 'disk-bytes' to {bytes} or more");
    }

    /// <summary>Checks the Log Matching property (Raft, figure 3).</summary>
    private static void CheckMatching(IReadOnlyList<long> terms, Preset other, Words words)
    {
        int differs = 0;
        for (int index = 1; index <= Math.Min(terms.Count, other.Terms.Count); index++)
        {
            if (terms[index - 1] != other.Terms[index - 1]) differs = index;
            else if (differs > 0)
                throw words.SyntaxError($"n{other.Node + 1} has the same entry {index} but a different entry {differs}; logs must match up to a shared entry");
        }
    }
}
