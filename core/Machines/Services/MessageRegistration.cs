using DEngine.Core.StateMachine.Services;

namespace DEngine;

/// <summary>A query or an event that a <see cref="ReplicatedService{TState}"/> has added.</summary>
public sealed class MessageRegistration
{
    private readonly MessageType _type;

    internal MessageRegistration(MessageType type) => _type = type;

    /// <summary>Lets other processes use it, through <c>DEngineClient</c> and HTTP. While logins are required, their roles must allow it too.</summary>
    public MessageRegistration Expose()
    {
        _type.IsExposed = true;
        return this;
    }
}

/// <summary>A command that a <see cref="ReplicatedService{TState}"/> has added.</summary>
public sealed class CommandRegistration
{
    private readonly MessageType _type;

    internal CommandRegistration(MessageType type) => _type = type;

    /// <inheritdoc cref="MessageRegistration.Expose"/>
    public CommandRegistration Expose()
    {
        _type.IsExposed = true;
        return this;
    }

    /// <summary>Declares that it makes the state no larger. It is then accepted when memory is so short that other commands are refused.</summary>
    public CommandRegistration Shrinks()
    {
        _type.IsShrinking = true;
        return this;
    }
}
