using System.Globalization;

namespace DEngine.Storage.Pages;

/// <summary>
/// Names the files of a paged store. The names have the same prefix as snapshots, so that whatever copies or removes snapshots includes these files, also in
/// release 0.2.0.
/// </summary>
internal static class PageName
{
    private const string Prefix = "snapshot-", Suffix = ".page", ScratchSuffix = ".scratch";

    public static string Of(long page) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{page:x16}{Suffix}");

    /// <summary>Returns the name of a scratch file, which startup never reads.</summary>
    public static string Scratch(string purpose, long number) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{purpose}-{number:x16}{ScratchSuffix}");

    public static bool IsScratch(string name) => name.StartsWith(Prefix, StringComparison.Ordinal) && name.EndsWith(ScratchSuffix, StringComparison.Ordinal);

    public static bool TryParse(string name, out long page)
    {
        page = 0;
        return name.Length == Prefix.Length + 16 + Suffix.Length
            && long.TryParse(name.AsSpan(Prefix.Length, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out page)
            && page > 0 && Of(page) == name;
    }
}
