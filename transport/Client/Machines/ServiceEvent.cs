using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using DEngine.Protocol.Services;

namespace DEngine;

/// <summary>
/// An event that a replicated service or state machine has emitted and stored for readers. Readers should skip event types that they do not recognize.
/// </summary>
public sealed class ServiceEvent
{
    private readonly StoredEvent _stored;
    private readonly JsonSerializerOptions _json;

    /// <param name="stored">The stored event, from a page of events.</param>
    /// <param name="json">See <see cref="ServiceJson.CreateCallerOptions"/>.</param>
    internal ServiceEvent(StoredEvent stored, JsonSerializerOptions json) => (_stored, _json) = (stored, json);

    /// <summary>Gets the event's position in the service's event stream. Save it to resume reading after this event.</summary>
    public EventPosition Position => _stored.Position;

    /// <summary>Gets the name of the event's type. See <see cref="MessageNameAttribute"/>.</summary>
    public string Name => _stored.Name;

    /// <summary>Gets the time at which the event was emitted, according to the cluster's clock.</summary>
    public DateTimeOffset Date => DateTimeOffset.FromUnixTimeMilliseconds(_stored.DateMs);

    /// <summary>Gets the event as UTF-8 JSON. Optional members that have their default value are omitted.</summary>
    public ReadOnlyMemory<byte> Json => _stored.Json;

    /// <summary>Deserializes the event if it is of the specified type. Returns false if it is of another type.</summary>
    /// <exception cref="JsonException">The event has the type's name, but cannot be deserialized as that type.</exception>
    public bool Is<TEvent>([NotNullWhen(true)] out TEvent? happened)
        where TEvent : IEvent
    {
        bool isOfType = Name == (NameOf<TEvent>.Value ??= NamePrefix.OfMessage(typeof(TEvent)));
        happened = isOfType ? ReplyJsonReader.Read(Json.Span, _json.GetTypeInfo<TEvent>()) : default;
        return isOfType && happened is not null;
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Position} {Name} {Encoding.UTF8.GetString(Json.Span)}";

    private static class NameOf<TEvent>
    {
        public static string? Value { get; set; }
    }
}
