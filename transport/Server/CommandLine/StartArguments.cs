using System.CommandLine;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Server.Logging;
using DEngine.Server.Running;

namespace DEngine.Server.CommandLine;

/// <summary>The arguments and environment variables with which a node is started or checked.</summary>
internal sealed class StartArguments(Terminal terminal)
{
    private const string LevelVariable = "LOG_LEVEL";

    public Option<string?> Config { get; } = new("--config", "-c")
    {
        Description = "The configuration file (the .toml extension is optional), or a directory that contains one .toml file",
        HelpName = "FILE",
    };

    public Argument<string[]> Assignments { get; } = new("NAME=VALUE")
    {
        Description = "FILE or CONFIG_PATH=FILE specifies the configuration file, like --config; "
            + "DENGINE__SECTION__FIELD=… or section.field=… overrides a setting",
        Arity = ArgumentArity.ZeroOrMore,
    };

    /// <summary>Reads the configuration and the log level. Returns null if there are errors, all of which have been printed.</summary>
    public (ConfigurationResult Result, DEngineOptions Options, LogLevel Level)? Read(ParseResult parsed, ReadingPurpose purpose)
    {
        (ConfigurationResult? result, IReadOnlyList<string> errors) = StartSettings.Load(parsed.GetValue(Config), parsed.GetValue(Assignments) ?? [], purpose);
        string? levelText = Environment.GetEnvironmentVariable(LevelVariable);
        if (!LogLevelName.TryParse(levelText, out LogLevel level))
            errors = [.. errors, $"{LevelVariable}: found {levelText}, allowed: {LogLevelName.Allowed}"];
        foreach (string error in errors)
            terminal.Error.WriteLine(error);
        return errors.Count == 0 && result?.Options is { } options ? (result, options, level) : null;
    }
}
