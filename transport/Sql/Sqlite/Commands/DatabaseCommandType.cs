using DEngine.Protocol.Identity;

namespace DEngine.Sqlite;

/// <summary>A type of command that a database can run.</summary>
/// <param name="name">The name that identifies the type in the log.</param>
internal abstract class DatabaseCommandType(string name)
{
    private readonly List<(int Version, Func<object, bool> Applies)> _requirements = [];

    public string Name => name;

    public bool Shrinks { get; set; }

    /// <summary>Gets whether the command runs under the rules and the time limit of a migration. It leaves the schema's version as it is.</summary>
    public bool ChangesSchema { get; } = name.StartsWith(CommandFormat.MigrateName, StringComparison.Ordinal);

    public bool HasRequirements => _requirements.Count > 0;

    public void RequireVersion(int version, Func<object, bool> applies) => _requirements.Add((version, applies));

    public int VersionOf(object command)
    {
        int required = 0;
        foreach ((int version, Func<object, bool> applies) in _requirements)
        {
            if (version > required && applies(command)) required = version;
        }

        return required;
    }

    /// <summary>Returns the command as it is stored in the log.</summary>
    /// <exception cref="NotSupportedException">The command would lose a value in a JSON round trip. The message names the member.</exception>
    public abstract byte[] Write(object command);

    /// <exception cref="System.Text.Json.JsonException">The JSON is not a command of this type.</exception>
    public abstract object Read(ReadOnlySpan<byte> json);

    public abstract object? ReadReply(ReadOnlySpan<byte> json);

    /// <summary>Runs the command, and returns its reply as JSON.</summary>
    /// <param name="database">The writer for the command's SQL.</param>
    /// <param name="command">The result of <see cref="Read"/>.</param>
    /// <param name="context">The handler's context.</param>
    /// <param name="level">The feature level of the log entry.</param>
    /// <exception cref="NotSupportedException">The reply would lose a value in a JSON round trip. The message names the member.</exception>
    public abstract byte[] Run(DatabaseWriter database, object command, DatabaseContext context, FeatureLevel level);
}
