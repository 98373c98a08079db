using System.Text;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Services;

/// <summary>Distinguishes a retry of a command from a different command with the same idempotency key.</summary>
internal readonly struct MessageFingerprint
{
    private readonly MessageType _type;
    private readonly ReadOnlyMemory<byte> _json;
    private readonly bool _isOfMeaning;

    /// <param name="type">The type of the command.</param>
    /// <param name="json">The command.</param>
    /// <param name="level">The feature level of the command's entry.</param>
    /// <exception cref="InvalidDataException">The JSON does not fit the type.</exception>
    public MessageFingerprint(MessageType type, ReadOnlyMemory<byte> json, FeatureLevel level)
    {
        (_type, _json, _isOfMeaning) = (type, json, EntryRules.Of(level).MatchesRetriesByMeaning);
        Value = _isOfMeaning ? OfMeaning() : OfStoredForm();
    }

    /// <summary>The fingerprint that is remembered for the command.</summary>
    public ulong Value { get; }

    /// <summary>
    /// Returns whether a remembered fingerprint belongs to this command. A key from before the upgrade to feature level 0.5 has the fingerprint of the stored
    /// form.
    /// </summary>
    public bool Matches(ulong remembered) => remembered == Value || (_isOfMeaning && remembered == OfStoredForm());

    private ulong OfMeaning()
    {
        var hash = default(StateHash);
        hash.Add(_type.Format.HashMeaning(_json.Span));
        hash.Add(Encoding.UTF8.GetBytes(_type.Name));
        return hash.Value();
    }

    private ulong OfStoredForm()
    {
        var hash = default(StateHash);
        hash.Add(Encoding.UTF8.GetBytes(_type.Name));
        hash.Add(_type.Format.Normalize(_json.Span, FeatureLevel.Fourth));
        return hash.Value();
    }
}
