using System.Text;
using DEngine.Protocol.Identity;

namespace DEngine.Core.StateMachine.Services;

/// <summary>
/// From feature level 0.5 on, the idempotency keys <c>k</c> and <c>"k"</c> are one: the draft standard for HTTP's header writes a key as a quoted string
/// (RFC 9651, section 3.3.3). No face may strip the quotes instead, because a node of 0.4 remembers a key with them.
/// </summary>
internal static class KeySpellings
{
    /// <summary>The call that is remembered under a key in either spelling; null: none.</summary>
    /// <param name="calls">Of the service.</param>
    /// <param name="owner">See <see cref="RememberedKeys.KeyOf"/>.</param>
    /// <param name="key">As the caller has written it.</param>
    /// <param name="level">Of the entry.</param>
    public static RememberedKey? Find(RememberedKeys calls, string? owner, string key, FeatureLevel level) =>
        calls.Find(RememberedKeys.KeyOf(owner, key))
        ?? (level >= FeatureLevel.Fifth ? calls.Find(RememberedKeys.KeyOf(owner, Unquote(key) ?? Quote(key))) : null);

    private static string Quote(string key) =>
        $"\"{key.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    /// <summary>Null: the key is no quoted string.</summary>
    private static string? Unquote(string key)
    {
        if (key is not ['"', .. var inside, '"']) return null;
        var bare = new StringBuilder();
        for (int i = 0; i < inside.Length; i++) bare.Append(inside[i] == '\\' && i + 1 < inside.Length ? inside[++i] : inside[i]);
        return bare.ToString() is var text && Quote(text) == key ? text : null;
    }
}
