using DEngine.Server.Http;

namespace DEngine.Server.Page;

/// <summary>Serves the files of the web UI, which are resources of this assembly, named by their paths.</summary>
internal static class WebUiFiles
{
    private const string Folder = "/ui/";
    private const string Index = Folder + "index.html";

    /// <summary>
    /// The content security policy. With Trusted Types, the browser does not turn any string into markup, even if one of our own scripts tries to.
    /// </summary>
    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
        + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    public static IReadOnlyList<string> Paths { get; } =
        ["/ui", Folder, .. typeof(WebUiFiles).Assembly.GetManifestResourceNames().Where(name => name.StartsWith(Folder, StringComparison.Ordinal))];

    public static Task ServeAsync(HttpContext context)
    {
        // All links are relative to /ui, so that a proxy can add a path prefix.
        string path = context.Request.Path.Value!;
        if (path is Folder or Index)
        {
            context.Response.Redirect("../ui");
            return Task.CompletedTask;
        }

        string name = path == "/ui" ? Index : path;
        using Stream file = typeof(WebUiFiles).Assembly.GetManifestResourceStream(name)!;
        byte[] content = new byte[file.Length];
        file.ReadExactly(content);
        IHeaderDictionary headers = context.Response.Headers;
        (headers.ContentSecurityPolicy, headers.XContentTypeOptions, headers.CacheControl, headers["Referrer-Policy"]) =
            (Policy, "nosniff", "no-cache", "same-origin");
        return ApiResponse.WriteTextAsync(context, $"{MediaTypeOf(name)}; charset=utf-8", content);
    }

    private static string MediaTypeOf(string name) => Path.GetExtension(name) switch
    {
        ".html" => "text/html",
        ".css" => "text/css",
        ".js" => "text/javascript",
        ".svg" => "image/svg+xml",
        _ => throw new InvalidOperationException($"{name} has no known media type"),
    };
}
