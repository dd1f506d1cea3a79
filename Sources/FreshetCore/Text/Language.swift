/// A language, whichever of its codes of ISO 639 names it.
package struct Language: Hashable, Sendable {
    /// That of a track which states none.
    package static let undetermined = Language(stated: "und")

    /// Each language that has a code of two letters: that code, the bibliographic code of ISO 639-2, the terminology code
    /// where that differs, and the English name of common ones.
    private static let table = """
        aa,aar ab,abk ae,ave af,afr ak,aka am,amh an,arg ar,ara,arabic as,asm av,ava ay,aym az,aze ba,bak be,bel
        bg,bul,bulgarian bh,bih bi,bis bm,bam bn,ben,bengali bo,tib,bod br,bre bs,bos ca,cat,catalan ce,che ch,cha
        co,cos cr,cre cs,cze,ces,czech cu,chu cv,chv cy,wel,cym da,dan,danish de,ger,deu,german dv,div dz,dzo ee,ewe
        el,gre,ell,greek en,eng,english eo,epo es,spa,spanish et,est,estonian eu,baq,eus,basque fa,per,fas,persian
        ff,ful fi,fin,finnish fj,fij fo,fao fr,fre,fra,french fy,fry ga,gle gd,gla gl,glg gn,grn gu,guj gv,glv ha,hau
        he,heb,hebrew hi,hin,hindi ho,hmo hr,hrv,croatian ht,hat hu,hun,hungarian hy,arm,hye hz,her ia,ina
        id,ind,indonesian ie,ile ig,ibo ii,iii ik,ipk io,ido is,ice,isl,icelandic it,ita,italian iu,iku ja,jpn,japanese
        jv,jav ka,geo,kat kg,kon ki,kik kj,kua kk,kaz kl,kal km,khm kn,kan ko,kor,korean kr,kau ks,kas ku,kur kv,kom
        kw,cor ky,kir la,lat lb,ltz lg,lug li,lim ln,lin lo,lao lt,lit,lithuanian lu,lub lv,lav,latvian mg,mlg mh,mah
        mi,mao,mri mk,mac,mkd,macedonian ml,mal mn,mon mr,mar ms,may,msa,malay mt,mlt my,bur,mya na,nau nb,nob nd,nde
        ne,nep ng,ndo nl,dut,nld,dutch nn,nno no,nor,norwegian nr,nbl nv,nav ny,nya oc,oci oj,oji om,orm or,ori os,oss
        pa,pan pi,pli pl,pol,polish ps,pus pt,por,portuguese qu,que rm,roh rn,run ro,rum,ron,romanian ru,rus,russian
        rw,kin sa,san sc,srd sd,snd se,sme sg,sag si,sin sk,slo,slk,slovak sl,slv,slovenian sm,smo sn,sna so,som
        sq,alb,sqi,albanian sr,srp,serbian ss,ssw st,sot su,sun sv,swe,swedish sw,swa ta,tam,tamil te,tel tg,tgk
        th,tha,thai ti,tir tk,tuk tl,tgl tn,tsn to,ton tr,tur,turkish ts,tso tt,tat tw,twi ty,tah ug,uig
        uk,ukr,ukrainian ur,urd,urdu uz,uzb ve,ven vi,vie,vietnamese vo,vol wa,wln wo,wol xh,xho yi,yid yo,yor za,zha
        zh,chi,zho,chinese zu,zul
        """
    private static let byName: [String: Language] = Dictionary(
        uniqueKeysWithValues: table.split(whereSeparator: \.isWhitespace).flatMap { entry in
            let names = entry.split(separator: ",").map(String.init)
            let language = Language(code: names[1], shortCode: names[0])
            return names.map { ($0, language) }
        })

    /// The code of three letters, as MPEG-TS and Matroska have it.
    package let code: String
    /// The code of two letters if there is one, as the web has it.
    package let shortCode: String

    private init(code: String, shortCode: String) {
        self.code = code
        self.shortCode = shortCode
    }

    /// The language that `name` is known to mean, such as de, ger, deu, de-AT or German.
    package init?(known name: some StringProtocol) {
        let primary = name.prefix { $0 != "-" && $0 != "_" }
        guard let language = Language.byName[primary.lowercased()] else { return nil }
        self = language
    }

    /// The language that a track states. Any three letters are a code.
    package init(stated name: String?) {
        let name = name?.lowercased() ?? ""
        let isCode = name.utf8.count == 3 && name.allSatisfy(\.isLetter)
        self =
            Language(known: name) ?? Language(code: isCode ? name : "und", shortCode: isCode ? name : "und")
    }

    /// The language that a user has given as the value of `parameter`.
    package init(_ name: String, for parameter: String) throws(StageError) {
        self.init(stated: name)
        guard self == .undetermined, name.lowercased() != code else { return }
        throw .usage("\(parameter) takes a language such as de, ger or German, not '\(name)'")
    }

    /// All its codes.
    package var codes: [String] {
        [code] + Language.byName.filter { $1 == self && $0.count <= 3 && $0 != code }.keys.sorted()
    }

    /// The index of the first of `languages` that is this one. A single track that states none stands for any.
    package func index(among languages: [Language]) -> Int? {
        languages == [.undetermined] ? 0 : languages.firstIndex(of: self)
    }
}
