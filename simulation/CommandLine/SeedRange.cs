using System.Globalization;

namespace DEngine.Simulation.CommandLine;

/// <summary>An inclusive range of seeds, written as A-B, or as A for a single seed.</summary>
internal readonly record struct SeedRange(ulong First, ulong Last)
{
    public ulong Count => Last - First + 1;

    public static bool TryParse(string text, out SeedRange range)
    {
        range = default;
        string[] parts = text.Split('-');
        if (parts.Length is < 1 or > 2) return false;
        if (!TryNumber(parts[0], out ulong first)) return false;
        ulong last = first;
        if (parts.Length == 2 && !TryNumber(parts[1], out last)) return false;
        range = new SeedRange(first, last);
        return first <= last && range.Count != 0;
    }

    private static bool TryNumber(string text, out ulong number) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
