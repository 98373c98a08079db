using DEngine.Configuration.Toml;
using DEngine.Directories;

namespace DEngine.Configuration.Loading;

/// <summary>The configuration file that a path refers to, and its content. <see cref="Error"/> is null if, and only if, the file could be read.</summary>
internal sealed record ConfigurationFile(string Name, TomlDocument Document, ConfigurationMistake? Error)
{
    /// <summary>The maximum size of a configuration file. It is small, because Tomlyn's validation can take memory that is quadratic in the size.</summary>
    public const int BytesMax = 64 << 10;

    private const string Extension = ".toml";
    private const int CandidatesShownMax = 8;
    private const string Wanted = "the path of a file, with or without its .toml extension, or of a directory that contains exactly one .toml file";

    public static ConfigurationFile Read(string path)
    {
        if (string.IsNullOrWhiteSpace(path))
            return Unusable("configuration", "no path", Wanted);
        if (File.Exists(path))
            return ReadFile(path);
        if (Directory.Exists(path))
            return ReadDirectory(path);
        return File.Exists(path + Extension)
            ? ReadFile(path + Extension)
            : Unusable(path, $"no such file{RelativePaths.Explain(path)}", Wanted + Nearby(path));
    }

    private static ConfigurationFile ReadFile(string name)
    {
        try
        {
            using FileStream stream = File.OpenRead(name);
            if (stream.Length > BytesMax)
                return Unusable(name, $"{stream.Length} bytes", $"at most {BytesMax} bytes");

            byte[] bytes = new byte[stream.Length];
            stream.ReadExactly(bytes);
            return new ConfigurationFile(name, TomlReader.Read(bytes), null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            return Unusable(name, $"a file that cannot be read ({e.Message.ReplaceLineEndings(" ")})", Wanted);
        }
    }

    private static ConfigurationFile ReadDirectory(string directory)
    {
        List<string> candidates = Candidates(directory);
        return candidates.Count switch
        {
            1 => ReadFile(candidates[0]),
            0 => Unusable(directory, "a directory without a .toml file", Wanted),
            _ => Unusable(directory, $"{candidates.Count} .toml files", $"one of them: {Show(candidates)}"),
        };
    }

    private static string Nearby(string path)
    {
        string parent = Path.GetDirectoryName(path) is { Length: > 0 } named ? named : ".";
        List<string> candidates = Candidates(parent);
        return candidates.Count == 0 ? "" : $"; files in the same directory: {Show(candidates)}";
    }

    private static List<string> Candidates(string directory)
    {
        try
        {
            return [.. Directory.EnumerateFiles(directory, "*" + Extension).Order(StringComparer.Ordinal)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return [];
        }
    }

    private static string Show(List<string> candidates) =>
        string.Join(", ", candidates.Take(CandidatesShownMax)) + (candidates.Count > CandidatesShownMax ? ", …" : "");

    private static ConfigurationFile Unusable(string name, string found, string allowed) =>
        new(name, TomlReader.Read(""), new ConfigurationMistake(name, null, "", found, allowed));
}
