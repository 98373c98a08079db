using DEngine.Mutants.Switching;

namespace DEngine.Mutants.Blind;

/// <summary>
/// tests/mutants/unreached.txt: the branches that no seed can execute. A reason stands on a line of its own. Below it, indented, are its branches: a path, a
/// space, and how the <see cref="Probe.Code"/> begins.
/// </summary>
internal static class UnreachedBranches
{
    public const string Path = "tests/mutants/unreached.txt";

    /// <returns>The reason for each branch that is listed.</returns>
    /// <exception cref="MutantException">A line names no branch, or more than one.</exception>
    public static Dictionary<Probe, string> Load(string root, IReadOnlyList<Probe> probes)
    {
        var reasons = new Dictionary<Probe, string>();
        string? reason = null;
        foreach (string line in File.ReadLines(System.IO.Path.Combine(root, Path)).Where(line => line is not ("" or ['#', ..])))
        {
            if (line[0] != ' ') reason = line;
            else reasons[Find(line.Trim(), probes)] = reason ?? throw new MutantException($"{Path}: \"{line.Trim()}\" has no reason above it");
        }

        return reasons;
    }

    private static Probe Find(string line, IReadOnlyList<Probe> probes)
    {
        Probe[] meant = line.Split(' ', 2) is [var path, var quote]
            ? [.. probes.Where(probe => probe.File.Path == path && probe.Code.StartsWith(quote, StringComparison.Ordinal))]
            : [];
        return meant.Length == 1 ? meant[0] : throw new MutantException($"{Path}: {meant.Length} branches are meant by \"{line}\"");
    }
}
