using DEngine.Core.Log;
using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>Reduces disk contents to the fewest entries and the smallest terms that are equivalent.</summary>
internal sealed class TermRanks
{
    private readonly List<long> _terms;

    /// <summary>
    /// Keeps only one entry of the prefix that all logs share, and replaces each term with its rank, because only the order of terms matters.
    /// </summary>
    public TermRanks(IReadOnlyList<Preset> state)
    {
        int common = 0;
        while (state.Count > 0 && state.All(p => p.Terms.Count > common && p.Terms[common] == state[0].Terms[common])) common++;
        int dropped = Math.Max(0, common - 1);
        _terms = [.. state.SelectMany(p => p.Terms.Skip(dropped).Append(p.HardState.Term)).Where(t => t > 0).Distinct().Order()];
        Presets = [.. state.Select(p => new Preset(p.Node, [.. p.Terms.Skip(dropped).Select(Of)], new HardState(Of(p.HardState.Term), p.HardState.VotedFor)))];
    }

    public IReadOnlyList<Preset> Presets { get; }

    /// <summary>Maps an original term to its new value. Terms after the last one on any disk keep their distance from it.</summary>
    public long Of(long term)
    {
        if (_terms.Count == 0 || term <= 0) return term;
        return term > _terms[^1] ? term - _terms[^1] + _terms.Count : _terms.IndexOf(term) + 1;
    }
}
