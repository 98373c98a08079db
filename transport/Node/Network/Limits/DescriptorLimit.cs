using System.ComponentModel;
using System.Globalization;

namespace DEngine.Network.Limits;

/// <summary>How many files and connections the system lets this process open at one time (RLIMIT_NOFILE).</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DescriptorLimit
{
    /// <summary>With fewer a node does not start.</summary>
    public const int Least = Own + 64;

    /// <summary>Not for accepted connections: assemblies, of which some are loaded late, segments and snapshots, and the links to and from members.</summary>
    private const int Own = 256;

    /// <summary>How many times <see cref="Spare"/> there are: four at the node's port, two at that of the metrics.</summary>
    private const int SpareShares = 6;

    /// <summary>Where Linux says it.</summary>
    private const string Limits = "/proc/self/limits";

    /// <summary>Null: not known, or there is none.</summary>
    public static int? Read()
    {
        try
        {
            return OperatingSystem.IsLinux() ? Parse(File.ReadLines(Limits)) : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>How many connections fit.</summary>
    /// <param name="wanted">At most.</param>
    /// <param name="limit">Of the process.</param>
    public static int Connections(int wanted, int? limit) =>
        limit is { } files ? Math.Clamp(files - Own - (SpareShares * Spare(limit)), 1, wanted) : wanted;

    /// <summary>What <see cref="TransportOptions.SparePlaces"/> may be.</summary>
    public static int Spare(int? limit) => Math.Clamp(((limit ?? int.MaxValue) - Own) / (4 * SpareShares), 4, 128);

    /// <summary>The soft limit, the first number of its line.</summary>
    internal static int? Parse(IEnumerable<string> lines)
    {
        const string Name = "Max open files";
        foreach (string line in lines)
        {
            if (!line.StartsWith(Name, StringComparison.Ordinal)) continue;
            string soft = line[Name.Length..].TrimStart().Split(' ')[0];
            return int.TryParse(soft, CultureInfo.InvariantCulture, out int limit) ? limit : null;
        }

        return null;
    }
}
