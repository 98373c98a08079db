using System.Diagnostics.CodeAnalysis;

namespace DEngine;

/// <summary>A message that changes the state of a service. See docs/guides/services.md.</summary>
/// <typeparam name="TReply">What the service answers.</typeparam>
[SuppressMessage("Design", "CA1040", Justification = "It ties a command to the type of its reply.")]
public interface ICommand<TReply>;

/// <summary>A message that reads the state of a service, and changes nothing.</summary>
/// <typeparam name="TResult">What the service answers.</typeparam>
[SuppressMessage("Design", "CA1040", Justification = "It ties a query to the type of its result.")]
public interface IQuery<TResult>;

/// <summary>Something that has happened in a state machine. The cluster stores it for readers and handlers.</summary>
[SuppressMessage("Design", "CA1040", Justification = "It tells a stored event from the bytes that only local watchers get.")]
public interface IEvent;

/// <summary>A request that a service makes to the outside world. See docs/guides/calls.md.</summary>
/// <typeparam name="TAnswer">What the outside world answers.</typeparam>
[SuppressMessage("Design", "CA1040", Justification = "It ties a request to the type of its answer.")]
public interface ICall<TAnswer>;

/// <summary>Names a command, a query, a call or an event in the log and on the wire. Without it, the name is that of the type, which must then never be renamed.</summary>
/// <param name="name">1 to 64 ASCII letters, digits, '_', '-' and '.'.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class MessageNameAttribute(string name) : Attribute
{
    /// <summary>The name that callers use.</summary>
    public string Name => name;
}
