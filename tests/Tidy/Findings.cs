namespace DEngine.Tidy;

/// <summary>A violation of a rule.</summary>
/// <param name="Where">The file, type or assembly. An exemption matches a finding by this value.</param>
/// <param name="What">A description of the violation, with any relevant numbers.</param>
internal readonly record struct Finding(string Where, string What)
{
    public override string ToString() => $"{Where}: {What}";
}

/// <summary>A place that is exempt from a rule, and the reason.</summary>
internal readonly record struct Excepted(string Where, string Reason);

internal static class Findings
{
    /// <summary>Fails on any finding that is not exempt, and on any exemption that no longer applies.</summary>
    public static void MustBeExcepted(IEnumerable<Finding> findings, string rule, params ReadOnlySpan<Excepted> exceptions)
    {
        Finding[] all = [.. findings];
        Excepted[] excepted = exceptions.ToArray();
        var wrong = all.Where(f => !excepted.Any(e => e.Where == f.Where)).Select(f => f.ToString()).ToList();
        wrong.AddRange(excepted
            .Where(e => !all.Any(f => f.Where == e.Where))
            .Select(e => $"{e.Where}: no longer needs its exemption ({e.Reason}); remove it from the list"));
        Assert.True(wrong.Count == 0, $"{rule}\n{string.Join('\n', wrong)}");
    }
}
