namespace DEngine.Configuration.Loading;

/// <summary>Describes one error in a configuration.</summary>
/// <param name="Source">
/// The source of the invalid setting: a file, an environment variable, a command-line option, a key in the application's configuration, or "options" for
/// options that were set in code.
/// </param>
/// <param name="Line">The 1-based line number in the file, or null if the source has no lines.</param>
/// <param name="Field">
/// The path of the setting, such as <c>raft.election.election_timeout_min</c>, or the property name, such as <c>Election.ElectionTimeoutMinMs</c>, for options
/// that were set in code. It is "syntax" if the text is not valid TOML, and empty if the error concerns the whole file or a key in the application's
/// configuration.
/// </param>
/// <param name="Found">The invalid value, or a description of what was found.</param>
/// <param name="Allowed">A description of the allowed values.</param>
public sealed record ConfigurationMistake(string Source, int? Line, string Field, string Found, string Allowed)
{
    /// <summary>Returns the error as one line, such as <c>config/n1.toml:7: raft.election.election_timeout_min: found 5, allowed: 10 to 60000 ms</c>.</summary>
    public override string ToString()
    {
        string place = Line is { } line ? $"{Source}:{line}" : Source;
        string field = Field.Length > 0 ? $"{Field}: " : "";
        return $"{place}: {field}found {Found}, allowed: {Allowed}";
    }
}
