using System.CommandLine;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>Defines the <c>--consistency</c> option, which selects the consistency of a read.</summary>
internal static class ConsistencyOption
{
    public static Option<string?> Make(string description = "The read consistency: linearizable, lease or eventual. Default: the node's configured policy")
    {
        Option<string?> option = new("--consistency")
        {
            Description = description,
            HelpName = "POLICY",
        };
        option.Validators.Add(result =>
        {
            string text = result.Tokens.Count == 1 ? result.Tokens[0].Value : "";
            if (result.Tokens.Count == 1 && !ConsistencyNames.TryParse(text, out _))
                result.AddError($"--consistency: found \"{text}\", allowed: {ConsistencyNames.Allowed}");
        });
        return option;
    }

    public static string Query(string? consistency) => consistency is null ? "" : $"&consistency={consistency}";
}
