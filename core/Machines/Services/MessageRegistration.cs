using DEngine.Core.StateMachine.Services;

namespace DEngine;

/// <summary>Configures a query or an event that a <see cref="ReplicatedService{TState}"/> has registered.</summary>
public sealed class MessageRegistration
{
    private readonly MessageType _type;

    internal MessageRegistration(MessageType type) => _type = type;

    /// <summary>
    /// Allows other processes to run the query or read the event, through <c>DEngineClient</c> and HTTP. If authentication is enabled, the caller's roles must
    /// also permit it.
    /// </summary>
    /// <returns>This registration, so that calls can be chained.</returns>
    public MessageRegistration Expose()
    {
        _type.IsExposed = true;
        return this;
    }
}

/// <summary>Configures a command that a <see cref="ReplicatedService{TState}"/> has registered.</summary>
public sealed class CommandRegistration
{
    private readonly MessageType _type;

    internal CommandRegistration(MessageType type) => _type = type;

    /// <summary>
    /// Allows other processes to send the command, through <c>DEngineClient</c> and HTTP. If authentication is enabled, the caller's roles must also permit it.
    /// </summary>
    /// <returns>This registration, so that calls can be chained.</returns>
    public CommandRegistration Expose()
    {
        _type.IsExposed = true;
        return this;
    }

    /// <summary>
    /// Declares that the command never increases the size of the service's state. The command is then still accepted when other commands are rejected because
    /// memory or disk space is low.
    /// </summary>
    /// <returns>This registration, so that calls can be chained.</returns>
    public CommandRegistration Shrinks()
    {
        _type.IsShrinking = true;
        return this;
    }
}
