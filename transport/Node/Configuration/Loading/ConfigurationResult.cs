namespace DEngine.Configuration.Loading;

/// <summary>The result of loading or validating a configuration.</summary>
/// <param name="Options">The validated options, or null if the configuration has any errors.</param>
/// <param name="Mistakes">All configuration errors: first those in the file, by line, then those in the environment, then those on the command line.</param>
/// <param name="Notices">
/// Warnings that do not prevent startup, such as a setting that has no effect or a port that is open to anyone. Show each one to the operator once, at
/// startup.
/// </param>
public sealed record ConfigurationResult(
    DEngineOptions? Options,
    IReadOnlyList<ConfigurationMistake> Mistakes,
    IReadOnlyList<string> Notices);
