using System.Text;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// Treats the idempotency keys <c>k</c> and <c>"k"</c> as the same key from feature level 0.5, because the draft standard for the HTTP header writes a key as a
/// quoted string (RFC 9651, section 3.3.3). The front ends cannot strip the quotes instead, because a node of release 0.4 remembers a key with its quotes.
/// </summary>
internal static class KeySpellings
{
    /// <summary>Returns the call that is remembered under either spelling of a key, or null if there is none.</summary>
    /// <param name="calls">The service's remembered keys.</param>
    /// <param name="owner">See <see cref="RememberedKeys.KeyOf"/>.</param>
    /// <param name="key">The key as the caller wrote it.</param>
    /// <param name="level">The feature level of the entry.</param>
    public static RememberedKey? Find(RememberedKeys calls, string? owner, string key, FeatureLevel level) =>
        calls.Find(RememberedKeys.KeyOf(owner, key))
        ?? (EntryRules.Of(level).MatchesRetriesByMeaning ? calls.Find(RememberedKeys.KeyOf(owner, Unquote(key) ?? Quote(key))) : null);

    /// <summary>Returns the key without its quotes and escapes, or null if it is not a quoted string.</summary>
    public static string? Unquote(string key)
    {
        if (key is not ['"', .. var inside, '"']) return null;
        var bare = new StringBuilder();
        for (int i = 0; i < inside.Length; i++) bare.Append(inside[i] == '\\' && i + 1 < inside.Length ? inside[++i] : inside[i]);
        return bare.ToString() is var text && Quote(text) == key ? text : null;
    }

    private static string Quote(string key) =>
        $"\"{key.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
}
