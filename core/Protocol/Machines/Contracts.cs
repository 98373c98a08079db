using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>Marks a message as a command, which changes the state of a service. See docs/guides/services.md.</summary>
/// <typeparam name="TReply">The type of the service's reply.</typeparam>
[SuppressMessage("Design", "CA1040", Justification = "It ties a command to the type of its reply.")]
public interface ICommand<TReply>;

/// <summary>Marks a message as a query, which reads the state of a service without changing it.</summary>
/// <typeparam name="TResult">The type of the query's result.</typeparam>
[SuppressMessage("Design", "CA1040", Justification = "It ties a query to the type of its result.")]
public interface IQuery<TResult>;

/// <summary>
/// Marks a message as an event, which records something that happened in a state machine. The cluster stores it for readers and event handlers.
/// </summary>
[SuppressMessage("Design", "CA1040", Justification = "It distinguishes a stored event from the bytes that only local watchers get.")]
public interface IEvent;

/// <summary>Marks a message as the request of an external call, which a service makes to another system. See docs/guides/calls.md.</summary>
/// <typeparam name="TAnswer">The type of the external system's response.</typeparam>
[SuppressMessage("Design", "CA1040", Justification = "It ties a request to the type of its response.")]
public interface ICall<TAnswer>;

/// <summary>
/// Sets the name of a command, query, external call or event in the log and on the wire. A type without this attribute is identified by its own name, and so
/// must never be renamed.
/// </summary>
/// <param name="name">The message name: 1 to 64 ASCII letters, digits, '_', '-' and '.'.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class MessageNameAttribute(string name) : Attribute
{
    /// <summary>Gets the message name that callers use.</summary>
    public string Name => name;
}
