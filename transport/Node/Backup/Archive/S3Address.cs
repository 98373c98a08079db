using System.Text.RegularExpressions;

namespace DEngine.Archive;

/// <summary>
/// The parsed form of <c>s3://BUCKET/PREFIX?endpoint=URL&amp;region=NAME</c>. It is parsed in this assembly so that configuration validation can find its
/// errors.
/// </summary>
/// <param name="Bucket">The name of the bucket.</param>
/// <param name="Folder">The prefix with one trailing '/', or an empty string for the whole bucket.</param>
/// <param name="Endpoint">The endpoint, or null to take it from the environment.</param>
/// <param name="Region">The region, or null to take it from the environment.</param>
internal sealed partial record S3Address(string Bucket, string Folder, Uri? Endpoint, string? Region)
{
    public const string Scheme = "s3://";

    private const string WithCredentials = "an address with credentials, which belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";

    /// <param name="location">The address, which must begin with <see cref="Scheme"/>.</param>
    /// <param name="fault">What is wrong, as a noun phrase. It never quotes the address, because a secret may be anywhere in it.</param>
    /// <returns>The parsed address, or null if it is invalid.</returns>
    public static S3Address? Read(string location, out string? fault)
    {
        string[] halves = location[Scheme.Length..].Split('?', 2);
        string[] path = halves[0].TrimEnd('/').Split('/');
        var address = new S3Address(path[0], string.Concat(path[1..].Select(static folder => $"{folder}/")), null, null);
        fault = location.Contains('@', StringComparison.Ordinal) ? WithCredentials
            : !Name().IsMatch(address.Bucket) ? "an address without a bucket name after s3://; specify a server with ?endpoint=URL"
            : path.Any(static folder => folder is "" or "." or "..") ? "an address whose prefix has an empty segment, or a '.' or '..' segment"
            : null;
        foreach (string parameter in halves is [_, string query] ? query.Split('&', StringSplitOptions.RemoveEmptyEntries) : [])
        {
            switch (Uri.UnescapeDataString(parameter).Split('=', 2))
            {
                case ["endpoint", string url] when address.Endpoint is null:
                    if (ReadEndpoint(url) is { } endpoint) address = address with { Endpoint = endpoint };
                    else fault ??= "an address whose endpoint is not in the form https://HOST or http://HOST:PORT";
                    break;
                case ["region", string region] when address.Region is null:
                    if (Name().IsMatch(region)) address = address with { Region = region };
                    else fault ??= "an address whose region is not a name like eu-west-1";
                    break;
                default:
                    fault ??= "an address with a parameter other than one endpoint=URL and one region=NAME; "
                        + "credentials belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
                    break;
            }
        }

        return fault is null ? address : null;
    }

    /// <summary>Returns the address without its parameters.</summary>
    public override string ToString() => $"{Scheme}{Bucket}/{Folder}".TrimEnd('/');

    private static Uri? ReadEndpoint(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" } ? url : null;

    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9._-]*\z")]
    private static partial Regex Name();
}
