using DEngine.Core.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>Creates variants of a run whose initial disks contain less.</summary>
internal static class PresetRemoval
{
    /// <summary>
    /// Returns variants that each omit one thing: the entry at one index on all nodes, one node's last entry, or one vote. A node's term may also be lowered to
    /// that of its last entry.
    /// </summary>
    public static IEnumerable<Candidate> Of(Candidate candidate)
    {
        IReadOnlyList<Preset> presets = candidate.Presets;
        int longest = presets.Count == 0 ? 0 : presets.Max(p => p.Terms.Count);
        for (int entry = 0; entry < longest; entry++)
        {
            int dropped = entry;
            yield return With([.. presets.Select(p => p with { Terms = [.. p.Terms.Where((_, at) => at != dropped)] })]);
        }

        foreach (Preset preset in presets)
        {
            if (preset.Terms.Count > 0) yield return Changed(preset, preset with { Terms = [.. preset.Terms.SkipLast(1)] });
            if (!preset.HardState.VotedFor.IsNone) yield return Changed(preset, preset with { HardState = new HardState(preset.HardState.Term, NodeId.None) });
            long last = preset.Terms.Count == 0 ? 0 : preset.Terms[^1];
            if (preset.HardState.Term > last) yield return Changed(preset, preset with { HardState = new HardState(last, NodeId.None) });
        }

        Candidate With(IReadOnlyList<Preset> changed) => candidate with { Presets = changed };
        Candidate Changed(Preset old, Preset changed) => With([.. presets.Select(p => ReferenceEquals(p, old) ? changed : p)]);
    }
}
