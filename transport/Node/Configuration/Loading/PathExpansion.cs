using System.Globalization;
using System.Text.RegularExpressions;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Loading;

/// <summary>Replaces <c>~</c>, <c>$NAME</c>, <c>${NAME}</c> or <c>%NAME%</c> at the start of a path, as a shell does.</summary>
/// <param name="variable">Returns the value of an environment variable, or null if it is not set.</param>
internal sealed partial class PathExpansion(Func<string, string?> variable)
{
    private const string Variable = @"\$(?<name>[A-Za-z_]\w*)|\$\{(?<name>\w+)\}|%(?<name>[A-Za-z_]\w*)%";

    /// <summary>Returns the expanded path, or null if the variable is not set or the path refers to another user's home directory.</summary>
    public string? Expand(string path)
    {
        if (Start().Match(path) is not { Success: true } start) return path;
        string? value = start.Groups["name"] is { Success: true } name ? variable(name.Value)
            : start.Value == "~" ? variable("HOME")
                ?? Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify)
            : null;
        return string.IsNullOrEmpty(value) ? null : value + path[start.Length..];
    }

    /// <summary>
    /// Returns the directory that a field refers to. Version 0.1 took the path literally, so a node that has its files in a directory named <c>~</c> keeps
    /// using it, because it would start empty anywhere else.
    /// </summary>
    public string ExpandDirectory(string field, string directory, uint node, ConfigurationDiagnostics ledger)
    {
        if (!ledger.AreUsable(field)) return directory;
        string written = TomlText.Quote(directory);
        if (Start().Match(directory) is not { Success: true } start)
        {
            if (Anywhere().Match(directory) is { Success: true } inside)
                ledger.Notice($"{field}: {inside.Value} in {written} is part of the directory's name; only a variable at the start of a path is expanded");
            return directory;
        }

        string? expanded = Expand(directory);
        string literal = Path.GetFullPath(Path.Combine(directory, node.ToString(CultureInfo.InvariantCulture)));
        if (HasFiles(literal))
        {
            ledger.Notice($"{field}: {written} is not expanded, because this node already has files in {literal}. "
                + $"Set it to {TomlText.Quote($"./{directory}")} to keep them there"
                + $"{(expanded is null ? "" : $", or stop the node and move that directory into {expanded}")}");
            return directory;
        }

        if (expanded is not null) return expanded;
        ledger.MarkUnusable(field);
        string cause = start.Groups["name"].Success ? "is not set" : "is not a known home directory";
        ledger.ReportAcross(field, $"{written}, and {TomlText.Bare(start.Value)} {cause}",
            $"a full path, or {TomlText.Quote($"./{directory}")} for a directory of that name");
        return directory;
    }

    private static bool HasFiles(string directory)
    {
        try
        {
            return Directory.Exists(directory) && Directory.EnumerateFileSystemEntries(directory).Any();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory may contain the data, and opening it will report the actual error.
            return true;
        }
    }

    [GeneratedRegex($@"^(?:~[^/\\]*|{Variable})")]
    private static partial Regex Start();

    [GeneratedRegex(Variable)]
    private static partial Regex Anywhere();
}
