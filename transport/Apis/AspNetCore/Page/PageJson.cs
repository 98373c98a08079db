using System.Text.Json.Serialization;
using DEngine.Store.Browsing;

namespace DEngine.Server.Page;

/// <summary>The JSON types that the web UI reads. Keys and values are always base64.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(ActivitySample[]))]
[JsonSerializable(typeof(KeyInterval[]))]
[JsonSerializable(typeof(Listing<KeyRow>))]
[JsonSerializable(typeof(Listing<VersionRow>))]
[JsonSerializable(typeof(Listing<LeaseRow>))]
[JsonSerializable(typeof(Listing<LockRow>))]
internal sealed partial class PageJson : JsonSerializerContext;
