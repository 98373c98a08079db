using System.Globalization;

namespace DEngine.Network.Limits;

/// <summary>How many files and connections the system lets this process open at one time (RLIMIT_NOFILE).</summary>
internal static class DescriptorLimit
{
    /// <summary>The minimum limit. With a lower one, a node does not start.</summary>
    public const int Least = ReservedDescriptors + 64;

    /// <summary>
    /// The descriptors that are reserved for uses other than accepted connections: assemblies, some of which are loaded late, segments and snapshots, and the
    /// links to and from members.
    /// </summary>
    private const int ReservedDescriptors = 256;

    /// <summary>The number of spare slots, as a multiple of <see cref="Spare"/>: four for the node's port, and two for the metrics port.</summary>
    private const int SpareShares = 6;

    /// <summary>The file in which Linux reports the limit.</summary>
    private const string Limits = "/proc/self/limits";

    /// <summary>Returns the limit, or null if it is unknown or there is none.</summary>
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

    /// <summary>Returns how many connections fit within the limit.</summary>
    /// <param name="wanted">The maximum number to return.</param>
    /// <param name="limit">The process's descriptor limit.</param>
    public static int Connections(int wanted, int? limit) =>
        limit is { } files ? Math.Clamp(files - ReservedDescriptors - (SpareShares * Spare(limit)), 1, wanted) : wanted;

    /// <summary>Returns the value for <see cref="TransportOptions.SparePlaces"/> that the limit allows.</summary>
    public static int Spare(int? limit) => Math.Clamp(((limit ?? int.MaxValue) - ReservedDescriptors) / (4 * SpareShares), 4, 128);

    /// <summary>Parses the soft limit, which is the first number on its line.</summary>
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
