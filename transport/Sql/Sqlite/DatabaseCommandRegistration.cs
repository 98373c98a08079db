using DEngine.Sqlite;

namespace DEngine;

/// <summary>Configures a command that a <see cref="ReplicatedDatabase"/> has registered.</summary>
/// <typeparam name="TCommand">The type of the command.</typeparam>
public sealed class DatabaseCommandRegistration<TCommand>
{
    private readonly DatabaseCommandType _type;

    internal DatabaseCommandRegistration(DatabaseCommandType type) => _type = type;

    /// <summary>
    /// Declares the version that has introduced the command, or one of its properties. Until the cluster's schema has that version, sending the command fails
    /// with an <see cref="InvalidRequestException"/>. Without this declaration, a replica whose code cannot read the command halts until it is updated.
    /// </summary>
    /// <param name="version">The version of a migration.</param>
    /// <param name="when">Returns whether a command uses the new property. If null, every command of this type requires the version.</param>
    /// <returns>This registration, so that calls can be chained.</returns>
    public DatabaseCommandRegistration<TCommand> RequiresVersion(int version, Func<TCommand, bool>? when = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        _type.RequireVersion(version, command => when?.Invoke((TCommand)command) ?? true);
        return this;
    }

    /// <summary>Declares that the command never makes the database larger, so that it is still accepted when disk space is low.</summary>
    /// <returns>This registration, so that calls can be chained.</returns>
    public DatabaseCommandRegistration<TCommand> Shrinks()
    {
        _type.Shrinks = true;
        return this;
    }
}
